import { bytesField } from '../components/bytes-field.js';
import { field, input, select } from '../components/controls.js';
import { openForm } from '../components/dialog.js';
import { toast } from '../components/notice.js';
import { get, path, send } from '../lib/api.js';
import { bytesOf, hex, toBase64, utf8 } from '../lib/bytes.js';
import { fill, h } from '../lib/dom.js';
import { count } from '../lib/format.js';
import { headerRows } from './header-rows.js';
import { keyElsewhere } from './key-elsewhere.js';
import { firstEncoding, schemaChoice } from './schema-choice.js';

const CRC32 = 'crc32';
const PARTS = ['key', 'value'];
const MAY_BE_WRITTEN = "The record may have been written. Look at the topic's newest records before you send it again.";

const storedBytes = (record, part) => (record[part] === null ? null : bytesOf(record[part], record[`${part}_encoding`]));

/** A key and a value, of a record or a header, as the API takes them. */
const inBase64 = ({ key, value }) => ({
  key: key && toBase64(key),
  key_encoding: 'base64',
  value: value && toBase64(value),
  value_encoding: 'base64',
});

const partitionsOf = (topic) => [
  ['', 'By key (Java)'],
  [CRC32, 'By key (librdkafka)'],
  ...Array.from({ length: topic.partitions }, (_, i) => [i, i]),
];

/**
 * Produces one record. With `original`, the form starts as a copy of that record.
 * @param {Record<string, any>} topic
 * @param {Record<string, any>} [original]
 * @param {{key_as?: string|null, value_as?: string|null}} [views] Those of the list.
 */
export async function openProduce(topic, original = { key: null, value: '', headers: [] }, views = {}) {
  const isCopy = 'offset' in original;
  const target = input('topic', { value: topic.name, required: true });
  const partition = select('partition', partitionsOf(topic), original.partition ?? '');
  const isByKey = () => partition.value === '' || partition.value === CRC32;

  // A part that was decoded is edited as JSON. It keeps its bytes while neither it nor its schema is changed.
  const fieldOf = (label, part, look) =>
    original[`${part}_json`]
      ? bytesField(label, utf8(original[`${part}_json`]), look)
      : bytesField(label, storedBytes(original, part), { ...look, view: views[`${part}_as`] });
  const fields = {
    key: fieldOf('Key', 'key', { placeholder: 'none' }),
    value: fieldOf('Value', 'value', { rows: 8, placeholder: '{"hello": "world"}', absent: 'No value (a tombstone)' }),
  };
  const schemas = {
    key: schemaChoice('key', topic.name, await firstEncoding('key', topic.name, original)),
    value: schemaChoice('value', topic.name, await firstEncoding('value', topic.name, original)),
  };
  const headers = headerRows(original.headers);
  let followed = { name: topic.name, done: Promise.resolve(topic) };
  let warnedOf;

  /** Gives the named topic, once the form has its partitions and schemas. */
  function followTopic() {
    const name = target.value;
    if (followed.name !== name) followed = { name, done: adopt(name) };
    return followed.done;
  }

  async function adopt(name) {
    try {
      const found = await get(path`topics/${name}`);
      // A copy keeps the schema of its bytes.
      const encodings = await Promise.all(PARTS.map((part) => (isCopy ? null : firstEncoding(part, name, original))));
      if (followed.name !== name) return found;
      const fresh = select('', partitionsOf(found), partition.value);
      // Options that move to another list leave the last one selected.
      const chosen = fresh.value;
      fill(partition, [...fresh.options]);
      partition.value = chosen;
      PARTS.forEach((part, i) => original[`${part}_json`] || schemas[part].suggest(name, encodings[i]));
      return found;
    } catch (error) {
      if (followed.name === name) followed = {};
      throw error;
    }
  }

  /** Sets the record's key or value, and the header that names its schema. */
  async function complete(record, part, name) {
    if (isCopy && !fields[part].isEdited() && !schemas[part].isChanged()) return;
    const [bytes, schema] = [fields[part].read(), schemas[part].read()];
    record[part] = part === 'key' && !fields.key.control.value ? null : bytes;
    if (record[part] === null) return;
    const isOfSchema = (header) => hex(header.key) === hex(utf8(`__${part}_schema_id`));
    if (!schema[`${part}_subject`]) {
      // Readers would take the JSON for bytes of that schema.
      if (original[`${part}_json`]) record.headers = record.headers.filter((header) => !isOfSchema(header));
      return;
    }

    const header = record.headers.findLast(isOfSchema);
    const { records, error } = await send('POST', path`topics/${name}/encode`, {
      query: { ...schema, schema_in_header: Boolean(header), ignore_rules: schemas[part].ignoresRules() || null },
      body: { records: [inBase64({ key: null, value: null, [part]: bytes })] },
    });
    if (error) throw new Error(error);
    record[part] = storedBytes(records[0], part);
    // The record's own header may name the same schema in another way.
    const hasOwnSchema = original[`${part}_json`] && schema[`${part}_version`] && !schemas[part].isChanged();
    if (header && !hasOwnSchema) header.value = storedBytes(records[0].headers[0], 'value');
  }

  async function onSubmit() {
    const found = await followTopic();
    const record = { key: storedBytes(original, 'key'), value: storedBytes(original, 'value'), headers: headers.read() };
    for (const part of PARTS) await complete(record, part, found.name);
    const sent = { ...inBase64(record), headers: record.headers.map(inBase64), partition: isByKey() ? null : Number(partition.value) };
    const query = { partitioner: partition.value === CRC32 ? CRC32 : null };
    const produce = async (more) =>
      (await send('POST', path`topics/${found.name}/records`, { query: { ...query, ...more }, body: { records: [sent] } })).records[0];

    const placing = JSON.stringify([found.name, sent.key, partition.value]);
    if (isByKey() && warnedOf !== placing) {
      const warning = await keyElsewhere(found, record.key, async () => (await produce({ dry_run: true })).partition);
      warnedOf = placing;
      if (warning) throw new Error(`Nothing is written yet. ${warning}`);
    }

    try {
      const written = await produce();
      toast(`Produced to partition ${written.partition} at offset ${count(written.offset)}`);
    } catch (error) {
      // The broker's own refusals say what has become of the record. A proxy's do not.
      const isLost = !error.status || (error.status >= 500 && error.message.startsWith('The answer was'));
      throw isLost ? new Error(`No answer came from the broker. ${MAY_BE_WRITTEN}`, { cause: error }) : error;
    } finally {
      dispatchEvent(new Event('produced'));
    }
  }

  // The copy's partition does not fit another topic or key.
  if (isCopy) target.oninput = fields.key.element.oninput = () => (partition.value = isByKey() ? partition.value : '');
  // Producing tells of a topic that cannot be read.
  target.onchange = () => target.value && followTopic().catch(() => null);
  openForm({
    title: isCopy ? 'Send a record again' : 'Produce a record',
    isWide: true,
    fields: [
      h('div.fields', field('Topic', target), field('Partition', partition)),
      fields.key.element,
      fields.value.element,
      schemas.value.element,
      schemas.key.element,
      headers.element,
    ],
    submit: 'Produce',
    onSubmit,
  });
  fields.value.control.focus();
}
