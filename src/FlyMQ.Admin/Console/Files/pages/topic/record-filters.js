import { field, input, select } from '../../components/controls.js';
import { h, icon } from '../../lib/dom.js';
import { dateTime } from '../../lib/format.js';

const STARTS = [
  ['', 'Newest first'],
  ['earliest', 'Oldest first'],
  ['time', 'From a time'],
  ['offset', 'From an offset'],
];

/** The form above the records. `onSearch` gets the parameters of the API, which are also those of the address. */
export function recordFilters(topic, query, onSearch) {
  const from = query.from ?? '';
  const kind = /^-?\d+$/.test(from) ? 'offset' : Number.isNaN(Date.parse(from)) ? from && 'earliest' : 'time';
  const localTime = dateTime(kind === 'time' ? from : Date.now() - 300_000).replace(' ', 'T');
  const time = input('time', { type: 'datetime-local', step: 1, value: localTime, required: true });
  const offset = input('offset', { type: 'number', value: kind === 'offset' ? from : 0, required: true });
  const start = select('start', STARTS, kind, { onchange: changeStart });
  const extras = { time: field('Time', time), offset: field('Offset', offset) };
  const text = (name, placeholder) => input(name, { type: 'search', value: query[name], placeholder });

  function showExtras() {
    for (const [name, extra] of Object.entries(extras))
      extra.hidden = extra.querySelector('input').disabled = start.value !== name;
  }

  function changeStart() {
    showExtras();
    form.requestSubmit();
  }

  function onsubmit(event) {
    event.preventDefault();
    const { value, key, header, partition } = Object.fromEntries(new FormData(form));
    const froms = { time: () => new Date(time.value).toISOString(), offset: () => offset.value };
    onSearch({ value, key, header, partition, from: froms[start.value]?.() ?? start.value });
  }

  const partitions = [['', 'All'], ...Array.from({ length: topic.partitions }, (_, i) => [i, i])];
  const form = h(
    'form.record-filters',
    { role: 'search', onsubmit },
    field('Value', text('value', 'contains')),
    field('Key', text('key', 'contains')),
    field('Header', text('header', 'name=text')),
    field('Partition', select('partition', partitions, query.partition, { onchange: () => form.requestSubmit() })),
    field('Order', start),
    Object.values(extras),
    h('button.button', { type: 'submit' }, icon('magnifying-glass'), 'Search'),
  );
  showExtras();
  return form;
}
