import { get } from '../lib/api.js';
import { bytesOf, hex, hexDump } from '../lib/bytes.js';
import { fill, h } from '../lib/dom.js';
import { visible } from '../lib/format.js';
import { go } from '../lib/router.js';
import { integerOf, isBinary, uuidOf, VIEWS } from '../lib/views.js';
import { button, copyButton, segments } from './controls.js';
import { badge, muted } from './layout.js';
import { notice } from './notice.js';

const PREVIEW_CHARS = 240;

/** Longer text is shown without colours, and only this many bytes as hex. More would stall the browser. */
const LARGE = 100_000;

const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|[{[]\s*[}\]]|[{}[\],:]|[^\s{}[\],:"]+/g;

const TYPED = { int: integerOf, uuid: uuidOf };

/** The beginning of a key or value, for a table. Bytes that do not fit the view are shown as hex. */
export function preview(text, encoding, view) {
  if (text === null || text === '') return muted(text === null ? 'null' : 'empty');
  const start = text.slice(0, PREVIEW_CHARS);
  if (!view && !isBinary(start, encoding)) return h('code', visible(start));
  const bytes = bytesOf(start, encoding);
  const typed = TYPED[view]?.(bytes);
  return typed ? h('code', typed) : [view !== 'hex' && [badge('plain', 'binary'), ' '], h('code', hex(bytes))];
}

/**
 * The beginning of a record's key or value, as its schema has decoded it if there is one.
 * @param {Record<string, any>} record
 * @param {'key'|'value'} part
 * @param {string} [view]
 */
export function previewOf(record, part, view) {
  const [json, error] = [record[`${part}_json`], record[`${part}_error`]];
  if (json) return preview(json);
  const bytes = preview(record[part], record[`${part}_encoding`], view);
  return error ? [h('span', { title: error }, badge('warn', 'not decoded')), ' ', bytes] : bytes;
}

/**
 * A record's whole key or value: decoded, as JSON, text or hex, and as an integer or a UUID if it has their length.
 * @param {Record<string, any>} record
 * @param {'key'|'value'} part
 * @param {string} [view]
 */
export function payload(record, part, view) {
  const title = part === 'key' ? 'Key' : 'Value';
  const [text, encoding, json, error, id, message] = ['', '_encoding', '_json', '_error', '_schema_id', '_message'].map(
    (suffix) => record[part + suffix],
  );
  if (text === null || (text === '' && !json && !error)) return h('section.payload', h('div.row', h('h3', title), preview(text)));
  const box = h('pre', { tabindex: 0 });
  const bytes = bytesOf(text, encoding);
  const [integer, uuid] = [integerOf(bytes), uuidOf(bytes)];
  const views = {
    Decoded: json && (() => indented(json)),
    JSON: !encoding && isJson(text) && (() => indented(text)),
    Text: () => visible(encoding ? new TextDecoder().decode(bytes).replaceAll('\ufffd', '·') : text),
    Integer: integer && (() => integer),
    UUID: uuid && (() => uuid),
    Hex: () => hexOf(bytes),
  };
  const names = Object.keys(views).filter((name) => views[name]);
  const asked = view && VIEWS.find(([value]) => value === view)?.[1];
  const first = views[asked] ? asked : asked || (!json && isBinary(text, encoding)) ? 'Hex' : names[0];

  function show(name) {
    box.className = name === 'Decoded' ? 'json' : name.toLowerCase();
    fill(box, views[name]());
  }

  show(first);
  const choice = segments(
    `${title} as`,
    names.map((name) => [name, name]),
    first,
    show,
  );
  const copy = copyButton(`Copy the ${part}${json ? ' as JSON' : encoding ? ' as base64' : ''}`, json ?? text);
  const schema = id && [button(`Schema ${id}`, () => goToSchema(id), { kind: 'quiet' }), message && muted(visible(message))];
  const head = h('div.row', h('h3', title), schema, h('div.row.push', choice, copy));
  return h('section.payload', head, error && notice('warn', `Not decoded. ${visible(error)}`), box);
}

/** @param {number} id */
async function goToSchema(id) {
  const { items } = await get('schemas', { id });
  const found = items.find(({ deleted }) => !deleted) ?? items[0];
  if (!found) throw new Error(`No subject that you may see has the schema ${id}.`);
  go(['schemas', found.subject], { version: found.version });
}

const hexOf = (bytes) =>
  hexDump(bytes.subarray(0, LARGE)) + (bytes.length > LARGE ? '\n… An export has the rest.' : '');

function isJson(text) {
  try {
    return /^\s*[{[]/.test(text) && Boolean(JSON.parse(text));
  } catch {
    return false;
  }
}

/** Indents the tokens as they were written. Parsing would round long numbers, and drop repeated keys. */
function indented(json) {
  const tokens = json.match(JSON_TOKEN);
  let depth = 0;
  const newLine = () => `\n${'  '.repeat(Math.min(depth, 40))}`;
  const parts = tokens.map((token, i) => {
    if (token === '{' || token === '[') return (depth++, token + newLine());
    if (token === '}' || token === ']') return (depth--, newLine() + token);
    if (token === ',') return token + newLine();
    if (token === ':') return ': ';
    const kind = tokens[i + 1] === ':' ? 'name' : token.startsWith('"') ? 'string' : 'literal';
    return json.length > LARGE ? visible(token) : h(`span.json-${kind}`, visible(token));
  });
  return json.length > LARGE ? parts.join('') : parts;
}
