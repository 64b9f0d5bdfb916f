import { checkbox, field, input, select } from '../components/controls.js';
import { openForm } from '../components/dialog.js';
import { toast } from '../components/notice.js';
import { path, send } from '../lib/api.js';
import { toBase64, utf8 } from '../lib/bytes.js';
import { h } from '../lib/dom.js';
import { count, visible } from '../lib/format.js';
import { warnOfKeyElsewhere } from './key-elsewhere.js';
import { firstEncoding, schemaChoice } from './schema-choice.js';

const CRC32 = 'crc32';

const lineOf = (header) => visible(`${header.key}=${header.value ?? ''}`);

/** A field would show control bytes as boxes, so it gets such a key or value as base64. */
const forField = (name, record) =>
  record[name] && !record[`${name}_encoding`] && /[^\P{Cc}\t\n\r]/u.test(record[name])
    ? { [name]: toBase64(utf8(record[name])), [`${name}_encoding`]: 'base64' }
    : null;

/** Produces one record. With `original`, the form starts as a copy of that record. */
export async function openProduce(topic, original = { key: null, value: '', headers: [] }) {
  original = { ...original, ...forField('key', original), ...forField('value', original) };
  const area = (rows, text, placeholder) => h('textarea', { rows, placeholder, spellcheck: 'false' }, text);
  const target = input('topic', { value: topic.name, required: true });
  const key = input('key', { value: original.key_json ?? original.key, placeholder: 'none' });
  const value = area(8, original.value_json ?? original.value, '{"hello": "world"}');
  const headers = area(2, original.headers.map(lineOf).join('\n'), 'name=value');
  const partitions = [['', 'By key (Java)'], [CRC32, 'By key (librdkafka)'], ...Array.from({ length: topic.partitions }, (_, i) => [i, i])];
  const partition = select('partition', partitions, original.partition ?? '');
  const tombstone = checkbox('tombstone', 'No value (a tombstone)', {
    checked: original.value === null,
    onchange: (event) => (value.disabled = event.target.checked),
  });
  value.disabled = original.value === null;

  // A browser changes the line ends in a field, and a header's line cannot hold every byte. So an unedited field is
  // taken from the original.
  const shown = new Map([key, value, headers].map((control) => [control, control.value]));
  const isEdited = (control) => control.value !== shown.get(control);
  const labelOf = (name, encoding) => (encoding ? `${name} (${encoding})` : name);

  // A part that was decoded is shown as JSON. It keeps its bytes while neither it nor its schema is changed.
  const schemas = {
    key: schemaChoice('key', topic.name, await firstEncoding('key', topic.name, original)),
    value: schemaChoice('value', topic.name, await firstEncoding('value', topic.name, original)),
  };
  const encodingOf = (part) => (original[`${part}_json`] ? undefined : original[`${part}_encoding`]);
  const isNew = (part, control) => !('offset' in original) || isEdited(control) || schemas[part].isChanged();

  const isByKey = () => partition.value === '' || partition.value === CRC32;

  async function onSubmit() {
    const record = {
      key: isNew('key', key) ? key.value || null : original.key,
      key_encoding: isNew('key', key) ? encodingOf('key') : original.key_encoding,
      value: value.disabled ? null : isNew('value', value) ? value.value : (original.value ?? ''),
      value_encoding: isNew('value', value) ? encodingOf('value') : original.value_encoding,
      headers: isEdited(headers) ? headers.value.split('\n').filter(Boolean).map(headerOf) : original.headers,
      partition: isByKey() ? null : Number(partition.value),
    };
    const query = {
      ...(partition.value === CRC32 && { partitioner: CRC32 }),
      ...(isNew('key', key) && schemas.key.read()),
      ...(isNew('value', value) && schemas.value.read()),
    };
    const {
      records: [written],
    } = await send('POST', path`topics/${target.value}/records`, { query, body: { records: [record] } });
    toast(`Produced to partition ${written.partition} at offset ${count(written.offset)}`);
    dispatchEvent(new Event('produced'));
    if (isByKey() && record.key !== null) void warnOfKeyElsewhere(target.value, written);
  }

  /** A line that is as it was keeps its header, which may be binary. */
  function headerOf(line) {
    const [name, ...rest] = line.split('=');
    const same = original.headers.find((header) => lineOf(header) === line);
    return same ?? { key: name, value: rest.length ? rest.join('=') : null };
  }

  // The copy's partition does not fit another topic or key.
  if ('offset' in original) target.oninput = key.oninput = () => (partition.value = isByKey() ? partition.value : '');
  openForm({
    title: original.offset === undefined ? 'Produce a record' : 'Send a record again',
    isWide: true,
    fields: [
      h(
        'div.fields',
        field('Topic', target),
        field(labelOf('Key', encodingOf('key')), key),
        field('Partition', partition),
      ),
      field(labelOf('Value', encodingOf('value')), value),
      tombstone,
      schemas.value.element,
      schemas.key.element,
      field('Headers', headers, 'One on each line.'),
    ],
    submit: 'Produce',
    onSubmit,
  });
  value.focus();
}
