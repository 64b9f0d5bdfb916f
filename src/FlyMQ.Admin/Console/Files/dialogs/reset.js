import { field, input, select } from '../components/controls.js';
import { openForm } from '../components/dialog.js';
import { badge, muted, slot } from '../components/layout.js';
import { notice, toast } from '../components/notice.js';
import { positionFields, POSITIONS } from '../components/position.js';
import { table } from '../components/table.js';
import { path, send } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { count, plural, visible } from '../lib/format.js';
import { reload } from '../lib/router.js';

const TARGETS = [
  ['earliest', 'The beginning'],
  ['latest', 'The end'],
  ...POSITIONS,
  ['shift', 'Shift by'],
];
const MOST_ROWS = 200;

/**
 * Resets a group's offsets. The button works only after a dry run has shown what it will do.
 * @param {{topic?: string, partition?: number, to?: string, offset?: number, shift?: number}} [preset]
 */
export function openReset(group, preset = {}) {
  const topic = group.topics.length
    ? select('topic', [['', 'All topics'], ...new Set([...group.topics, preset.topic].filter(Boolean))], preset.topic ?? '')
    : input('topic', { required: true, placeholder: 'orders', value: preset.topic });
  const partition = input('partition', { type: 'number', min: 0, placeholder: 'All', value: preset.partition });
  const partitionField = field('Partition', partition);
  const to = select('to', TARGETS, preset.to ?? 'earliest');
  const position = positionFields(preset.offset);
  const shift = input('shift', { type: 'number', required: true, value: preset.shift ?? -100 });
  const shiftField = field('Offsets', shift);
  const plan = slot('.stack');
  const reset = (body, query) => send('POST', path`groups/${group.id}/reset`, { body, query });
  let previewed, latest;

  async function preview() {
    position.show(to.value);
    shiftField.hidden = shift.disabled = to.value !== 'shift';
    partitionField.hidden = partition.disabled = !topic.value;
    submit.disabled = true;
    latest = null;
    if (!form.checkValidity()) return fill(plan, muted('Fill in the fields to see what will change.'));
    const partitions = partition.value ? [partition.valueAsNumber] : null;
    const body = (latest = {
      to: to.value === 'ago' ? 'time' : to.value,
      topics: topic.value ? [{ topic: topic.value, partitions }] : null,
      ...(to.value === 'shift' ? { shift: shift.valueAsNumber } : position.read(to.value)),
    });
    const answer = await reset(body, { dry_run: true }).catch((error) => error);
    if (body !== latest) return;
    fill(
      plan,
      answer.partitions
        ? [group.type === 'share' ? effectOnJobs(answer) : effectOnOffsets(answer), planOf(answer.partitions, body.to)]
        : notice('warn', answer.message),
    );
    [previewed, submit.disabled] = [body, !answer.partitions?.length || Boolean(answer.unchanged)];
    // The user may be stopping the group's consumers.
    if (answer.status === 409) setTimeout(() => form.isConnected && body === latest && preview(), 2000);
  }

  const form = openForm({
    title: `Reset the offsets of ${visible(group.id)}`,
    isWide: true,
    fields: [h('div.fields', field('Topic', topic), partitionField, field('Move to', to), position.elements, shiftField), plan],
    submit: 'Reset offsets',
    async onSubmit() {
      toast(`Reset the offsets of ${plural((await reset(previewed)).partitions.length, 'partition')}`);
      reload();
    },
  });
  const submit = form.querySelector('[type=submit]');
  form.oninput = preview;
  preview();
}

const distanceOf = (move) => (move.old_offset === null ? 0 : move.new_offset - move.old_offset);

// A share group's old offset is its lowest unfinished one, so only the broker can count what runs again.
const effectOnJobs = ({ understood, finished_jobs_again: finished, dead_jobs_again: dead, skipped_jobs: skipped }) =>
  notice(finished + dead + skipped === 0 ? 'info' : 'warn', understood);

function effectOnOffsets(reset) {
  const { understood, partitions, unchanged, records_again: again, skipped_records: skipped } = reset;
  const bound = reset.upper_bound ? 'up to ' : '';
  const effects = [
    again > 0 && `read ${bound}${plural(again, 'record')} again`,
    skipped > 0 && `skip ${bound}${plural(skipped, 'record')}`,
  ].filter(Boolean);
  const first = partitions.filter((move) => move.old_offset === null).length;
  const sentences = [
    effects.length > 0 && `The group will ${effects.join(', and ')}.`,
    first > 0 && `${plural(first, 'partition')} will get a first offset. The group will not read the records before it.`,
    unchanged && 'The offsets are there already. Nothing changes.',
  ].filter(Boolean);
  return [
    muted(understood),
    notice(skipped ? 'warn' : 'info', sentences.join(' ') || 'The offsets move past no record.'),
  ];
}

function planOf(moves, to) {
  return [
    to === 'latest' && muted('It will also skip the records that arrive until you confirm.'),
    h('div.framed', table(COLUMNS, moves.slice(0, MOST_ROWS))),
    moves.length > MOST_ROWS && muted(`And ${plural(moves.length - MOST_ROWS, 'further partition')}.`),
  ];
}

function changeOf(move) {
  const distance = distanceOf(move);
  if (distance === 0) return muted(move.old_offset === null ? 'new' : 'none');
  return distance < 0 ? badge('info', `${count(-distance)} back`) : badge('warn', `${count(distance)} ahead`);
}

const COLUMNS = [
  { title: 'Topic', kind: 'grow', cell: (move) => move.topic },
  { title: 'Partition', kind: 'number', cell: (move) => move.partition },
  { title: 'Now', kind: 'number', cell: (move) => count(move.old_offset) },
  { title: 'Afterwards', kind: 'number', cell: (move) => h('b', count(move.new_offset)) },
  { title: 'Change', kind: 'number', cell: changeOf },
];
