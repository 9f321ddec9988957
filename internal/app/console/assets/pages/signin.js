// The form that asks for a token.

import { session } from '../api.js';
import { h, onSubmit } from '../dom.js';
import { failure, field, input, muted } from '../widgets.js';

/** @param {string} message Why the previous token was dropped. @param {() => void} signedIn */
export function signInForm(message, signedIn) {
  // A header cannot carry other characters.
  const token = input('token', { type: 'password', required: true, pattern: '[ -~]+', title: 'A token has only ASCII characters' });
  const form = h('form', { class: 'card padded sign-in' },
    h('h1', {}, 'Sign in to Lockstep'),
    muted('Use a token from ', h('code', {}, 'api.tokens'), '. It is kept in this tab until you close it or sign out.'),
    failure(message),
    field('Token', token),
    h('button', { class: 'primary' }, 'Sign in'));
  onSubmit(form, () => {
    session.signIn(token.value.trim());
    signedIn();
  });
  return form;
}
