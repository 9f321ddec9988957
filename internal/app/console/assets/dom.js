// Builds and updates elements. Strings only ever become text nodes or attribute values, so no name can become markup.

/**
 * Creates an element. An attribute that is false, null or undefined is left out, and a function is the click handler.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') element.onclick = value;
    else if (value !== false && value != null) element.setAttribute(name, value === true ? '' : String(value));
  }
  for (const node of nodes(children)) element.append(node);
  return element;
}

/** @param {Child} child @returns {Node[]} */
function nodes(child) {
  if (Array.isArray(child)) return child.flatMap(nodes);
  if (!child) return [];
  return [typeof child === 'string' ? document.createTextNode(child) : child];
}

/** Returns an element of index.html. @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * Makes the content of parent equal to children, and keeps the nodes that are there, and with them focus, selection and
 * scroll positions. Siblings are matched by tag and data-key. Inputs and charts have state, so they belong outside of it.
 * @param {Element} parent
 * @param {Child[]} children
 */
export function patch(parent, ...children) {
  const focused = document.activeElement;
  patchChildren(parent, nodes(children));
  const moved = focused instanceof HTMLElement && focused.isConnected && focused !== document.activeElement;
  if (moved) focused.focus({ preventScroll: true });
}

/** @param {Element} parent @param {Node[]} wanted */
function patchChildren(parent, wanted) {
  const unused = [...parent.childNodes];
  const result = wanted.map((node) => {
    const i = unused.findIndex((old) => old.nodeName === node.nodeName && key(old) === key(node));
    return i < 0 ? node : patchNode(unused.splice(i, 1)[0], node);
  });
  for (const node of unused) node.remove();
  result.forEach((node, i) => {
    if (parent.childNodes[i] !== node) parent.insertBefore(node, parent.childNodes[i] ?? null);
  });
}

/** @param {Node} node */
const key = (node) => (node instanceof HTMLElement ? node.dataset.key : undefined);

/** @param {Node} old @param {Node} next */
function patchNode(old, next) {
  if (!(old instanceof HTMLElement && next instanceof HTMLElement)) {
    if (old.nodeValue !== next.nodeValue) old.nodeValue = next.nodeValue;
    return old;
  }
  for (const name of old.getAttributeNames()) {
    if (!next.hasAttribute(name) && name !== 'open') old.removeAttribute(name); // the user opens <details>
  }
  for (const { name, value } of next.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  old.onclick = next.onclick;
  patchChildren(old, [...next.childNodes]);
  return old;
}

/** Has screen readers say something. @param {string} text */
export const announce = (text) => patch(byId('announce'), text);

/** Calls submit when the form is sent, instead of loading a page. @param {HTMLFormElement} form @param {() => void} submit */
export function onSubmit(form, submit) {
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    submit();
  });
}
