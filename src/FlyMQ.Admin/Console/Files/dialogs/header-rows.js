import { bytesField } from '../components/bytes-field.js';
import { button } from '../components/controls.js';
import { bytesOf } from '../lib/bytes.js';
import { h } from '../lib/dom.js';

/** @typedef {{key: Uint8Array, value: Uint8Array|null}} Header */

/**
 * The headers of a record in a form, one in each row. An empty row counts only if the record had it.
 * @param {{key: string, value: string|null, key_encoding?: string, value_encoding?: string}[]} headers
 * @returns {{element: HTMLElement, read: () => Header[]}}
 */
export function headerRows(headers) {
  const list = h('div.header-rows');
  /** @type {Set<() => Header[]>} */
  const readers = new Set();

  /** @param {Header} [header] */
  function add(header) {
    const name = bytesField('Header name', header?.key ?? new Uint8Array());
    const value = bytesField('Header value', header ? header.value : new Uint8Array(), { absent: 'No value' });
    // Nearly all names are text.
    name.element.classList.toggle('plain', name.element.querySelector('select')?.value === 'text');
    const read = () =>
      header || name.control.value || value.control.value
        ? [{ key: name.read() ?? new Uint8Array(), value: value.read() }]
        : [];
    const remove = () => (readers.delete(read), row.remove());
    const look = { symbol: 'xmark', kind: /** @type {const} */ ('quiet'), isIconOnly: true };
    const row = h('div.header-row', name.element, value.element, button('Remove the header', remove, look));
    readers.add(read);
    list.append(row);
    return name.control;
  }

  for (const { key, key_encoding, value, value_encoding } of headers)
    add({ key: bytesOf(key, key_encoding), value: value === null ? null : bytesOf(value, value_encoding) });
  if (headers.length === 0) add();
  const more = button('Add a header', () => add().focus(), { symbol: 'plus', kind: 'quiet' });
  return { element: h('div', list, more), read: () => [...readers].flatMap((read) => read()) };
}
