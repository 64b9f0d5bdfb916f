import { firstForm, FORMS } from '../lib/byte-forms.js';
import { h } from '../lib/dom.js';
import { field, input, select } from './controls.js';

/**
 * @typedef {object} BytesField
 * @property {HTMLElement} element
 * @property {HTMLInputElement} control
 * @property {() => boolean} isEdited
 * @property {() => Uint8Array|null} read Throws if the text does not fit its form.
 */

const ABSENT = 'absent';

/**
 * A field for any bytes, with a choice of the form in which they are written.
 * @param {string} label
 * @param {Uint8Array|null} original
 * @param {{rows?: number, placeholder?: string, view?: string|null, absent?: string}} [look] `absent` labels the
 *   choice of no bytes at all. Without it, null is an empty field.
 * @returns {BytesField}
 */
export function bytesField(label, original, { rows, placeholder, view, absent } = {}) {
  const control = /** @type {HTMLInputElement} */ (
    rows ? h('textarea', { rows, placeholder, spellcheck: 'false' }) : input('', { placeholder })
  );
  const bytes = original ?? new Uint8Array();
  const forms = Object.entries(FORMS).filter(([name]) => rows || name !== 'crlf');
  const options = [...forms.map(([name, form]) => [name, form.label]), ...(absent ? [[ABSENT, absent]] : [])];
  const first = original === null && absent ? ABSENT : firstForm(bytes, !rows, bytes.length > 0 ? view : null);
  const choice = /** @type {HTMLSelectElement} */ (
    select('', /** @type {[string, string][]} */ (options), first, { 'aria-label': `${label} as`, onchange: show })
  );
  let shown = { text: '', form: first };

  // What the user has typed stays, and is read in the new form.
  function show() {
    control.disabled = choice.value === ABSENT;
    const text = control.disabled || control.value !== shown.text ? null : FORMS[choice.value].show(bytes, !rows);
    if (text === null) return;
    control.value = text;
    shown = { text: control.value, form: original === null && absent ? ABSENT : choice.value };
  }

  const isEdited = () => control.value !== shown.text || choice.value !== shown.form;

  function read() {
    if (choice.value === ABSENT) return null;
    if (!isEdited()) return original;
    const form = FORMS[choice.value];
    const written = form.read(control.value);
    if (written === null) throw new Error(`${label} has to be ${form.rule}.`);
    return written;
  }

  show();
  return { element: h('div.bytes-field', field(label, control), choice), control, isEdited, read };
}
