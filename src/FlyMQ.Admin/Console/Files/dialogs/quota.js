import { field, input, select } from '../components/controls.js';
import { confirmDanger, openForm } from '../components/dialog.js';
import { toast } from '../components/notice.js';
import { send } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { visible } from '../lib/format.js';
import { rateOf } from '../lib/sizes.js';

/** @typedef {Record<string, string|null>} Entity A null name is the default for its type. */

/**
 * @typedef {object} Quota
 * @property {Entity} entity
 * @property {string} name
 * @property {number} value
 */

/** @type {Array<[string, string]>} */
const KINDS = [
  ['user', 'A user'],
  ['client-id', 'A client id'],
  ['user client-id', 'A user and client id'],
  ['ip', 'An address'],
];

/** @type {Record<string, string>} */
const TYPES = { user: 'User', 'client-id': 'Client id', ip: 'Address' };

const NUMBER = { type: 'number', min: 0, step: 'any' };

const OF_CLIENTS = ['producer_byte_rate', 'consumer_byte_rate', 'request_percentage', 'controller_mutation_rate'];

/** @type {Record<string, string>} */
const MEANINGS = {
  request_percentage: '% of a thread',
  controller_mutation_rate: 'partitions/s',
  connection_creation_rate: 'connections/s',
};

/** @type {Array<[number, string]>} */
const BYTE_UNITS = [
  [1, 'B/s'],
  [2 ** 10, 'KiB/s'],
  [2 ** 20, 'MiB/s'],
  [2 ** 30, 'GiB/s'],
];

/**
 * @param {Entity} entity
 * @returns {string}
 */
export const entityText = (entity) =>
  Object.entries(entity)
    .map(([type, name]) => (name === null ? `the default ${type}` : `${type} ${visible(name)}`))
    .join(' with ');

/**
 * Changes the limit of a quota, or adds one.
 * @param {Quota|null} quota Null for a new one.
 * @param {() => void} onDone
 */
export function openQuota(quota, onDone) {
  const [names, limit] = [h('div.fields'), h('div.fields')];
  const kind = /** @type {HTMLSelectElement} */ (select('kind', KINDS, 'user', { onchange: showKind }));
  const name = /** @type {HTMLSelectElement} */ (select('quota', [], '', { onchange: showLimit }));

  function showKind() {
    fill(
      names,
      kind.value.split(' ').map((type) => field(TYPES[type], input(type, {}), 'Empty for the default of all.')),
    );
    const offered = kind.value === 'ip' ? ['connection_creation_rate'] : OF_CLIENTS;
    fill(
      name,
      offered.map((value) => h('option', { value }, value)),
    );
    showLimit();
  }

  function showLimit() {
    const meaning = MEANINGS[quota?.name ?? name.value];
    /** @type {Array<[number, string]>} */
    const units = meaning ? [[1, meaning]] : BYTE_UNITS;
    const size = units.findLast(([one]) => (quota?.value ?? 2 ** 20) % one === 0)?.[0] ?? 1;
    const value = quota && quota.value / size;
    fill(
      limit,
      field('Limit', input('limit', { required: true, value, ...(meaning ? NUMBER : { placeholder: '5 or 5MB' }) })),
      field(
        'Unit',
        select(
          'unit',
          units.map(([one, label]) => [String(one), label]),
          size,
          {},
        ),
      ),
    );
  }

  /** @param {Record<string, string>} values */
  async function onSubmit(values) {
    const key = quota?.name ?? values.quota;
    const entity =
      quota?.entity ?? Object.fromEntries(values.kind.split(' ').map((type) => [type, values[type] || null]));
    await change(entity, key, key in MEANINGS ? Number(values.limit) : rateOf(values.limit, Number(values.unit)));
    onDone();
  }

  if (quota) showLimit();
  else showKind();
  openForm({
    title: quota ? quota.name : 'Add a quota',
    text: quota ? `For ${entityText(quota.entity)}.` : 'The most specific quota holds for a client, on each node.',
    fields: quota ? limit : [field('For', kind), names, field('Quota', name), limit],
    submit: quota ? 'Save' : 'Add quota',
    onSubmit,
  });
}

/**
 * @param {Quota} quota
 * @param {() => void} onDone
 */
export function confirmDeleteQuota({ entity, name }, onDone) {
  confirmDanger({
    title: `Delete ${name}?`,
    text: `For ${entityText(entity)}. A less specific quota holds then, if there is one.`,
    submit: 'Delete quota',
    async action() {
      await change(entity, name, null);
      onDone();
    },
  });
}

/**
 * @param {Entity} entity
 * @param {string} name
 * @param {number|null} value Null removes the quota.
 */
async function change(entity, name, value) {
  toast(visible((await send('PATCH', 'quotas', { body: { entity, values: { [name]: value } } })).summary));
}
