import { button } from '../components/controls.js';
import { openDrawer } from '../components/dialog.js';
import { facts, slot } from '../components/layout.js';
import { notice } from '../components/notice.js';
import { payload, preview } from '../components/payload.js';
import { table } from '../components/table.js';
import { fill, h } from '../lib/dom.js';
import { bytes, count, dateTime, visible } from '../lib/format.js';
import { may } from '../lib/me.js';
import { href } from '../lib/router.js';
import { openProduce } from './produce.js';

const headerText = (text, encoding) => (encoding || !text ? preview(text, encoding) : h('code', visible(text)));

const HEADER_COLUMNS = [
  { title: 'Name', cell: (header) => headerText(header.key, header.key_encoding) },
  { title: 'Value', cell: (header) => headerText(header.value, header.value_encoding) },
];

/** Shows one record. `loadWhole` gives it with its whole value, and `query` has the list's parameters. */
export function openRecord(topic, record, loadWhole, { key_as, value_as, isolation }) {
  const { partition, offset, timestamp, headers } = record;
  const value = slot();
  const whole = loadWhole();
  whole.then(
    (found) => fill(value, payload(found, 'value', value_as)),
    (error) => fill(value, notice('bad', error.message)),
  );

  async function sendAgain() {
    const found = await whole;
    drawer.close();
    await openProduce(topic, found, { key_as, value_as });
  }

  const address = href(['topics', topic.name, 'records'], { partition, from: offset, key_as, value_as, isolation });
  const drawer = openDrawer(
    `Offset ${count(offset)} of partition ${partition}`,
    [
      facts([
        ['Time', timestamp >= 0 && `${dateTime(timestamp)} (${timestamp})`],
        ['Size', bytes(record.value_bytes)],
      ]),
      payload(record, 'key', key_as),
      value,
      headers.length > 0 &&
        h('section.payload', h('h3', 'Headers'), h('div.framed.wrapping', table(HEADER_COLUMNS, headers))),
    ],
    [
      h('a.button', { href: address }, 'Read on from here'),
      may(topic, 'Write') &&
      !topic.mirror &&
        !topic.internal &&
        button('Send again', sendAgain, { symbol: 'rotate-right', kind: 'primary' }),
    ],
  );
}
