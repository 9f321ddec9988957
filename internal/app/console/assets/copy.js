// A command or an address, with a button that copies it.

import { announce, h } from './dom.js';

const CONFIRMATION_MS = 1500;

/** Lines break only between words, and so never inside a flag. @param {string} text */
export const copyable = (text) => h('div', { class: 'copyable', 'data-key': text },
  h('code', {}, text.split(/( )/).map((word) => (word === ' ' ? word : h('span', {}, word)))),
  h('button', { type: 'button', class: 'quiet', 'aria-description': text, onclick: (event) => copy(text, event) }, 'Copy'));

/** @param {string} text @param {Event} event */
async function copy(text, event) {
  const button = /** @type {HTMLElement} */ (event.currentTarget);
  try {
    await navigator.clipboard.writeText(text);
    button.textContent = 'Copied';
  } catch { // the browser denies it, or has no clipboard for a page that a proxy serves without TLS
    getSelection()?.selectAllChildren(/** @type {Node} */ (button.previousSibling));
    button.textContent = 'Selected';
  }
  announce(`${button.textContent}: ${text}`);
  setTimeout(() => button.replaceChildren('Copy'), CONFIRMATION_MS);
}
