import { button, checkbox, field, input, select } from '../../components/controls.js';
import { h, icon } from '../../lib/dom.js';
import { dateTime } from '../../lib/format.js';
import { VIEWS } from '../../lib/views.js';

const STARTS = [
  ['', 'Newest first'],
  ['earliest', 'Oldest first'],
  ['time', 'From a time'],
  ['offset', 'From an offset'],
  ['written', 'From an age'],
];
const ENDS = [
  ['', 'The end'],
  ['time', 'A time'],
  ['offset', 'An offset'],
  ['written', 'An age'],
];

/** The ways to search a value and a key: the API's parameter, its label, and an example. */
const VALUE_SEARCHES = [
  ['value', 'Text', 'contains'],
  ['pattern', 'Pattern', 'error|time ?out'],
  ['field', 'JSON field', 'customer.name=anna'],
];
const KEY_SEARCHES = [
  ['key', 'Text', 'contains'],
  ['key_equals', 'Whole', 'is exactly'],
  ['key_pattern', 'Pattern', '^user-\\d+$'],
];
const ALL_SEARCHES = [
  ...VALUE_SEARCHES.map(([name, label, example]) => [name, `Value: ${label}`, example]),
  ...KEY_SEARCHES.map(([name, label, example]) => [name, `Key: ${label}`, example]),
  ['header', 'Header', 'name=text'],
];

/** The parameters that choose records by their content. In a query each is an array. */
export const SEARCHES = ALL_SEARCHES.map(([name]) => name);

// Only the broker reads what people write. The picker gets no time but one that it has written itself.
function kindOf(position, kinds) {
  if (position === '' || (position === 'earliest' && kinds === STARTS)) return position;
  if (/^-?\d+$/.test(position)) return 'offset';
  return /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.000)?Z$/.test(position) && Date.parse(position) >= 0 ? 'time' : 'written';
}

/** A box with a choice of what its text means. `read` gives its parameter and its text. */
function searchBox(label, searches, [chosen, text] = searches[0].slice(0, 1)) {
  const box = input(label, { type: 'search', value: text, placeholder: searches.find(([name]) => name === chosen)[2] });
  const onchange = () => (box.placeholder = searches[kind.selectedIndex][2]);
  const kind = select(`${label}-kind`, searches, chosen, { 'aria-label': `${label} search`, onchange });
  return { element: h('div.search-box', field(label, box), kind), read: () => [kind.value, box.value] };
}

/** A choice of the kind of a position, and a field for each kind. `read` gives the position as the API takes it. */
function positionChoice(label, kinds, position, { labels, time: usualTime, age, onchange }) {
  const kind = kindOf(position, kinds);
  const localTime = dateTime(kind === 'time' ? position : usualTime).replace(' ', 'T');
  const inputs = {
    time: input('time', { type: 'datetime-local', step: 1, value: localTime, required: true }),
    offset: input('offset', { type: 'number', value: kind === 'offset' ? position : 0, required: true }),
    written: input('written', { value: kind === 'written' ? position : age, placeholder: '90m', required: true }),
  };
  const extras = Object.entries(inputs).map(([name, control], i) => [name, field(labels[i], control)]);
  const choice = select(label, kinds, kind, { onchange: () => (showExtras(), onchange()) });

  function showExtras() {
    for (const [name, extra] of extras) extra.hidden = inputs[name].disabled = choice.value !== name;
  }

  showExtras();
  return {
    elements: [field(label, choice), extras.map(([, extra]) => extra)],
    read: () =>
      choice.value === 'time' ? new Date(inputs.time.value).toISOString() : (inputs[choice.value]?.value ?? choice.value),
  };
}

/**
 * The form above the records. `onSearch` gets the parameters of the API, which are also those of the address. `read`
 * gives them as they are typed now, or null if a field is wrong.
 */
export function recordFilters(topic, query, onSearch) {
  const onchange = () => form.requestSubmit();
  const start = positionChoice('Order', STARTS, query.from ?? '', {
    labels: ['Time', 'Offset', 'Age'],
    time: Date.now() - 300_000,
    age: '1h',
    onchange,
  });
  const end = positionChoice('Until', ENDS, query.until ?? '', {
    labels: ['End time', 'End offset', 'End age'],
    time: Date.now(),
    age: '1m',
    onchange,
  });

  const conditions = SEARCHES.flatMap((name) => query[name].map((text) => [name, text]));
  function take(searches) {
    const index = conditions.findIndex(([name]) => searches.some(([one]) => one === name));
    return index < 0 ? undefined : conditions.splice(index, 1)[0];
  }

  const header = input('header', { type: 'search', value: take([['header']])?.[1], placeholder: 'name=text' });
  const boxes = [searchBox('Value', VALUE_SEARCHES, take(VALUE_SEARCHES)), searchBox('Key', KEY_SEARCHES, take(KEY_SEARCHES))];
  const firstRow = h('div.record-conditions', boxes.map((box) => box.element), field('Header', header));
  const further = h('div.record-conditions');

  function addCondition(condition) {
    boxes.push(searchBox('And', ALL_SEARCHES, condition));
    return further.appendChild(boxes.at(-1).element).querySelector('input');
  }

  conditions.forEach((condition) => addCondition(condition));

  function read() {
    if (!form.reportValidity()) return null;
    const { partition, ignore_case, isolation, key_as, value_as } = Object.fromEntries(new FormData(form));
    const typed = [...boxes.map((box) => box.read()), ['header', header.value]];
    const textsOf = (name) => typed.filter(([one, text]) => one === name && text).map(([, text]) => text);
    const searches = Object.fromEntries(SEARCHES.map((name) => [name, textsOf(name)]));
    return { ...searches, partition, from: start.read(), until: end.read(), ignore_case, isolation, key_as, value_as };
  }

  function onsubmit(event) {
    event.preventDefault();
    onSearch(read());
  }

  const flag = (name, label, on) => checkbox(name, label, { value: on, checked: query[name] === on, onchange });
  const view = (name, label) => h('label.view', label, select(name, VIEWS, query[name], { onchange }));
  const partitions = [['', 'All'], ...Array.from({ length: topic.partitions }, (_, i) => [`${i}`, i])];
  // An address may name several.
  if (query.partition && !partitions.some(([one]) => one === query.partition)) partitions.push(query.partition);
  const form = h(
    'form.record-filters',
    { role: 'search', onsubmit },
    firstRow,
    further,
    field('Partition', select('partition', partitions, query.partition, { onchange })),
    start.elements,
    end.elements,
    h(
      'div.record-options',
      flag('ignore_case', 'Ignore case', 'true'),
      flag('isolation', 'Uncommitted too', 'read_uncommitted'),
      view('key_as', 'Keys as'),
      view('value_as', 'Values as'),
      h(
        'div.row.push',
        button('Add a condition', () => addCondition().focus(), { symbol: 'plus', kind: 'quiet' }),
        h('button.button', { type: 'submit' }, icon('magnifying-glass'), 'Search'),
      ),
    ),
  );
  return { form, read };
}
