/**
 * @typedef {object} Settings
 * @property {string} compatibility
 * @property {string} policy
 * @property {boolean} normalize
 * @property {string} mode
 * @property {boolean} validate
 * @property {string[]} own The names of those that are not inherited.
 */

/** @typedef {{subject: string, version: number, id: number, guid: string, type: string, deleted: boolean}} Version */

/**
 * @typedef {object} Subject
 * @property {string} name
 * @property {number} versions
 * @property {number} deleted_versions
 * @property {Version|null} latest
 * @property {Settings} settings
 * @property {string[]} operations
 */

/** @typedef {{name: string, subject: string, version: number|null}} Reference */

/**
 * @typedef {object} Detail
 * @property {Version} info
 * @property {string} schema
 * @property {Reference[]} references
 * @property {Version[]} referenced_by
 * @property {string|null} metadata
 * @property {string|null} rule_set
 */

/** @typedef {{parts: string[], query: Record<string, string|undefined>, signal: AbortSignal, problems: Element}} Page */

/** @type {Record<string, string>} */
export const FORMATS = { AVRO: 'Avro', JSON: 'JSON Schema', PROTOBUF: 'Protobuf' };

const MAX_FILE_BYTES = 4 << 20;

/**
 * The text of a file. Windows' tools often save UTF-16.
 * @param {File} file
 * @returns {Promise<string>}
 */
export async function textOfFile(file) {
  if (file.size > MAX_FILE_BYTES) throw new Error(`${file.name} is too large. A schema may have 1 MiB.`);
  const bytes = new Uint8Array(await file.arrayBuffer());
  const [first, second] = bytes;
  const isLittle = (first === 0xff && second === 0xfe) || second === 0;
  const isBig = (first === 0xfe && second === 0xff) || first === 0;
  try {
    return new TextDecoder(isLittle ? 'utf-16le' : isBig ? 'utf-16be' : 'utf-8', { fatal: true }).decode(bytes);
  } catch {
    throw new Error(`${file.name} is not UTF-8. Save it as UTF-8.`);
  }
}

/**
 * @param {Reference} reference
 * @returns {string}
 */
export const lineOfReference = ({ name, subject, version }) => `${name}=${subject}:${version}`;

/**
 * @param {string} line As flymq-cli takes it: name=subject, perhaps with :version.
 * @returns {Reference}
 */
export function referenceOfLine(line) {
  const [, name, subject, version] = line.trim().match(/^([^=]+)=(.+?)(?::(\d+)|:latest)?$/) ?? [];
  if (!name) throw new Error(`The line "${line.trim()}" is not of the form name=subject:version.`);
  return { name: name.trim(), subject: subject.trim(), version: version ? Number(version) : null };
}
