import { field, input } from '../components/controls.js';
import { openForm } from '../components/dialog.js';
import { previewOf } from '../components/payload.js';
import { opener, table } from '../components/table.js';
import { get, path } from '../lib/api.js';
import { h } from '../lib/dom.js';

const SHOWN = 20;

/**
 * Asks which record a group fails on, and hands the offset after it to a reset. The broker knows only where the batch
 * begins, and the first record of that may be a good one.
 * @param {import('../components/diagnosis.js').RecordPlace} first
 * @param {number} last The last offset that may be the bad one.
 * @param {(preset: object) => void} reset
 */
export async function openSkip({ topic, partition, offset }, last, reset) {
  /** @param {number} bad */
  const skip = (bad) => reset({ topic, partition, to: 'offset', offset: bad + 1 });
  if (last === offset) return skip(offset);

  const { records } = await get(path`topics/${topic}/records`, { partition, from: offset, limit: SHOWN }, undefined);
  const bad = /** @type {HTMLInputElement} */ (
    input('bad', { type: 'number', required: true, min: offset, max: last })
  );
  /** @type {Array<{title: string, kind?: 'tight'|'grow', cell: (record: Record<string, any>) => unknown}>} */
  const columns = [
    { title: 'Offset', kind: 'tight', cell: (record) => opener(record.offset, () => (bad.value = record.offset)) },
    { title: 'Key', kind: 'grow', cell: (record) => previewOf(record, 'key') },
    { title: 'Value', kind: 'grow', cell: (record) => previewOf(record, 'value') },
  ];
  openForm({
    title: 'Which record is the bad one?',
    text: `The group stands at offset ${offset}. A consumer that commits several records at once may fail on a later one. Its log says on which.`,
    isWide: true,
    fields: [
      field(
        'Offset of the bad record',
        bad,
        `Type it, or click its row. The group goes on after it, so it also skips the records from offset ${offset} on.`,
      ),
      h('div.framed', {}, table(columns, records)),
    ],
    submit: 'Preview',
    onSubmit: async () => skip(bad.valueAsNumber),
  });
}
