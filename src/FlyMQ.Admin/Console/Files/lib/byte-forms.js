import { bytesOf, hex, toBase64, utf8 } from './bytes.js';
import { integerOf, isBinary, uuidOf } from './views.js';

/**
 * A way to write bytes into a field. Reading what it shows gives the same bytes.
 * @typedef {object} ByteForm
 * @property {string} label
 * @property {(bytes: Uint8Array, isOneLine: boolean) => string|null} show Null if the bytes do not fit.
 * @property {(text: string) => Uint8Array|null} read Null if the text does not fit.
 * @property {string} [rule] What a text has to be.
 */

/** More bytes than this are base64 at first. */
const MAX_HEX_BYTES = 65_536;

/** @type {Record<string, string>} */
const ESCAPED = { '\\': '\\\\', '\r': '\\r', '\n': '\\n', '\t': '\\t' };

/** @param {Uint8Array} bytes */
function textOf(bytes) {
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  return text.includes('\ufffd') && hex(utf8(text)) !== hex(bytes) ? null : text;
}

/**
 * A browser turns each line end of a field into LF, and drops those of a field with one line.
 * @param {string|null} text
 * @param {boolean} isOneLine
 */
const plain = (text, isOneLine) =>
  text === null || isBinary(text) || (isOneLine ? /[\r\n]/ : /\r/).test(text) ? null : text;

/** @type {ByteForm['show']} */
function escaped(bytes, isOneLine) {
  const text = textOf(bytes);
  const all = text ?? Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
  return all.replace(text === null ? /[^ -[\]-~]/g : /[^ -[\]-~\u0080-\uffff]/g, (char) =>
    char === '\n' && !isOneLine ? char : (ESCAPED[char] ?? `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`),
  );
}

/** @type {ByteForm['read']} */
function unescaped(text) {
  const pieces = text.split(/(\\x[\da-fA-F]{2}|\\[\\rnt])/);
  if (pieces.some((piece, i) => i % 2 === 0 && piece.includes('\\'))) return null;
  return Uint8Array.from(
    pieces.flatMap((piece, i) => {
      if (i % 2 === 0) return [...utf8(piece)];
      return (
        Object.keys(ESCAPED)
          .find((char) => ESCAPED[char] === piece)
          ?.charCodeAt(0) ?? parseInt(piece.slice(2), 16)
      );
    }),
  );
}

/** @param {string} digits */
const fromHex = (digits) =>
  digits.length % 2 || /[^\da-f]/i.test(digits)
    ? null
    : Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));

/**
 * @param {number} size In bytes.
 * @returns {ByteForm}
 */
const integer = (size) => ({
  label: `Integer, ${8 * size} bits`,
  rule: `a whole number that fits ${8 * size} bits`,
  show: (bytes) => (bytes.length === size ? integerOf(bytes) : null),
  read(text) {
    if (!/^\s*-?\d+\s*$/.test(text) || BigInt.asIntN(8 * size, BigInt(text)) !== BigInt(text)) return null;
    return fromHex(
      BigInt.asUintN(8 * size, BigInt(text))
        .toString(16)
        .padStart(2 * size, '0'),
    );
  },
});

/** @type {Record<string, ByteForm>} */
export const FORMS = {
  text: { label: 'Text', show: (bytes, isOneLine) => plain(textOf(bytes), isOneLine), read: utf8 },
  crlf: {
    label: 'Text with CR LF',
    show(bytes, isOneLine) {
      const text = textOf(bytes);
      return text === null || /(?<!\r)\n/.test(text) ? null : plain(text.replaceAll('\r\n', '\n'), isOneLine);
    },
    read: (text) => utf8(text.replaceAll('\n', '\r\n')),
  },
  escaped: {
    label: 'Text with escapes',
    rule: String.raw`a text whose escapes are \\, \r, \n, \t and like \x1b`,
    show: escaped,
    read: unescaped,
  },
  int8: integer(1),
  int16: integer(2),
  int32: integer(4),
  int64: integer(8),
  uuid: {
    label: 'UUID',
    rule: 'a UUID',
    show: uuidOf,
    read: (text) => (/^([\da-f]-?){32}$/i.test(text.trim()) ? fromHex(text.trim().replaceAll('-', '')) : null),
  },
  hex: {
    label: 'Hex',
    rule: 'pairs of hexadecimal digits',
    show: hex,
    read: (text) => fromHex(text.replace(/\s/g, '')),
  },
  base64: {
    label: 'Base64',
    rule: 'base64',
    show: toBase64,
    read(text) {
      const digits = text.replace(/\s/g, '');
      return digits.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(digits) ? bytesOf(digits, 'base64') : null;
    },
  },
};

/**
 * The name of the form in which bytes are edited at first.
 * @param {Uint8Array} bytes
 * @param {boolean} isOneLine
 * @param {string|null} [view] That of the list.
 */
export function firstForm(bytes, isOneLine, view) {
  const text = textOf(bytes);
  const asked = view === 'int' ? [`int${8 * bytes.length}`] : view ? [view] : [];
  const texts = view || text === null || isBinary(text) ? [] : ['text', 'crlf', 'escaped'];
  const fitting = [...asked, ...texts].find((name) => typeof FORMS[name]?.show(bytes, isOneLine) === 'string');
  return fitting ?? (bytes.length > MAX_HEX_BYTES ? 'base64' : 'hex');
}
