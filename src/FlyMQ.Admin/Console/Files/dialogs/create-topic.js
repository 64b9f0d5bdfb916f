import { field, input } from '../components/controls.js';
import { openForm } from '../components/dialog.js';
import { toast } from '../components/notice.js';
import { send } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { plural } from '../lib/format.js';
import { go } from '../lib/router.js';

export function openCreateTopic() {
  const number = (name) => input(name, { type: 'number', min: 1, placeholder: 'Default' });
  openForm({
    title: 'Create a topic',
    fields: [
      field(
        'Name',
        input('name', { required: true, maxlength: 249, placeholder: 'orders' }),
        'Letters, digits, dots, dashes and underscores.',
      ),
      h(
        'div.fields',
        field('Partitions', number('partitions')),
        field('Replicas', number('replicas')),
        field('Retention', input('retention', { placeholder: 'Default' }), 'Such as 2d, or forever.'),
      ),
      field(
        'Further configuration',
        h('textarea', { name: 'configs', rows: 2, placeholder: 'cleanup.policy=compact' }),
        'One key=value on each line. Times and sizes may have units, such as 2d and 5MB.',
      ),
    ],
    submit: 'Create topic',
    onSubmit: create,
  });
}

async function create({ name, partitions, replicas, retention, configs }) {
  const lines = configs.split('\n').filter((line) => line.trim());
  const retentionMs = retention.trim().replace(/^forever$/i, '-1');
  // As milliseconds, a 7 that means days would delete all records at once.
  if (/^[\d.]+$/.test(retentionMs)) throw new Error(`Give the retention a unit, such as ${retentionMs}d or ${retentionMs}h.`);
  const body = {
    name: name.trim(),
    partitions: Number(partitions) || null,
    replication_factor: Number(replicas) || null,
    configs: Object.fromEntries([...(retentionMs ? [['retention.ms', retentionMs]] : []), ...lines.map(pairOf)]),
  };
  const created = await send('POST', 'topics', { body });
  toast(`Created ${created.name} with ${plural(created.partitions, 'partition')}`);
  go(['topics', created.name]);
}

function pairOf(line) {
  const at = line.indexOf('=');
  if (at < 1) throw new Error(`The line "${line.trim()}" is not of the form key=value.`);
  return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
}
