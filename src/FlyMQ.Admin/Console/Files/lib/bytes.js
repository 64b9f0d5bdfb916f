export const utf8 = (text) => new TextEncoder().encode(text);

export const toBase64 = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));

/** The bytes of a key, value or header, from its text and encoding in the API. */
export const bytesOf = (text, encoding) =>
  encoding === 'base64' ? Uint8Array.from(atob(text), (char) => char.charCodeAt(0)) : utf8(text);

export const hex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ');

/** Lines of 16 bytes: their position, their values, and those that are printable ASCII. */
export function hexDump(bytes) {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const line = bytes.subarray(at, at + 16);
    const text = String.fromCharCode(...line).replace(/[^ -~]/g, '·');
    lines.push(`${at.toString(16).padStart(5, '0')}  ${hex(line).padEnd(47)}  ${text}`);
  }
  return lines.join('\n');
}
