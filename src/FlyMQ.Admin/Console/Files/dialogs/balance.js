import { checkbox, field, input } from '../components/controls.js';
import { openForm } from '../components/dialog.js';
import { muted, slot } from '../components/layout.js';
import { notice, toast } from '../components/notice.js';
import { table } from '../components/table.js';
import { get, send } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { bytes, count, NONE, plural } from '../lib/format.js';
import { rateOf } from '../lib/sizes.js';

const MIB = 2 ** 20;
const MOST_ROWS = 200;

/** Shows the plan that balances the cluster, or that drains the node `drain`, and starts that very plan. */
export function openBalance(drain) {
  const shown = slot('.stack');
  const copies = checkbox('copies', 'Give every partition at least 3 replicas', { onchange: preview });
  copies.hidden = true;
  let previewed, latest;

  async function preview() {
    submit.disabled = true;
    const query = (latest = drain ? { drain: String(drain.id) } : form.elements.copies.checked ? { replicas: 3 } : {});
    const plan = await get('cluster/plan', query).catch((error) => error);
    if (query !== latest) return;
    fill(shown, plan.moves ? planOf(plan) : notice('warn', plan.message));
    if (plan.scarce > 0 && !drain) copies.hidden = false;
    [previewed, submit.disabled] = [plan.moves, !plan.moves?.length];
  }

  const form = openForm({
    title: drain ? `Drain node ${drain.id}` : 'Balance the cluster',
    isWide: true,
    fields: [throttleField(), copies, shown],
    submit: 'Start moves',
    async onSubmit(values) {
      const body = { moves: previewed, throttle: throttleOf(values), cordon: drain && [drain.id] };
      const started = await send('POST', 'cluster/moves', { body });
      toast(`Moving ${plural(started.partitions, 'partition')}`);
    },
  });
  const submit = form.querySelector('[type=submit]');
  preview();
}

export const openThrottle = (rate) =>
  openForm({
    title: 'Throttle the moves',
    fields: throttleField(rate),
    submit: 'Save',
    onSubmit: async (values) =>
      toast((await send('PATCH', 'cluster/moves', { body: { throttle: throttleOf(values) } })).summary),
  });

const throttleField = (rate) =>
  field(
    'Throttle in MiB/s',
    input('throttle', {
      placeholder: 'None',
      value: rate && Number((rate / MIB).toPrecision(4)),
    }),
    'The most that each node takes in. Choose more than producers write. It may have a unit of its own, as in 50MB.',
  );

const throttleOf = ({ throttle }) => (throttle.trim() ? rateOf(throttle, MIB) : null);

const planOf = ({ moves, nodes, bytes: copied, scarce, cordon, offline }) => [
  notice(
    'info',
    moves.length
      ? `The plan changes ${plural(moves.length, 'partition')}, and copies ${bytes(copied)}.`
      : 'There is nothing to move.',
    scarce > 0 && ` It leaves ${plural(scarce, 'partition')} with fewer than 3 replicas.`,
    cordon && ' The node stays cordoned, and gets no new replicas.',
  ),
  offline?.length > 0 &&
    notice(
      'warn',
      `${plural(offline.length, 'partition')} cannot move without a leader, such as ${offline[0]}.`,
      ' Bring back their nodes or delete their topics, and drain again.',
    ),
  h('div.framed', table(NODES, nodes)),
  moves.length > 0 && h('div.framed', table(MOVES, moves.toSorted((a, b) => b.bytes - a.bytes).slice(0, MOST_ROWS))),
  moves.length > MOST_ROWS && muted(`And ${plural(moves.length - MOST_ROWS, 'further partition')}.`),
];

const change = (figure, format) => (node) => {
  const [before, after] = [format(node.before[figure]), format(node.after[figure])];
  return before === after ? before : [muted(`${before} → `), h('b', after)];
};

const NODES = [
  { title: 'Node', cell: (node) => node.node },
  { title: 'Rack', kind: 'grow', cell: (node) => node.rack ?? NONE },
  { title: 'Replicas', kind: 'number', cell: change('replicas', count) },
  { title: 'Leaders', kind: 'number', cell: change('leaders', count) },
  { title: 'Size', kind: 'number', cell: change('bytes', bytes) },
];

const MOVES = [
  { title: 'Topic', kind: 'grow', cell: (move) => move.topic },
  { title: 'Partition', kind: 'number', cell: (move) => move.partition },
  { title: 'From nodes', cell: (move) => move.from.join(', ') },
  { title: 'To nodes', cell: (move) => move.to.join(', ') },
  { title: 'Copies', kind: 'number', cell: (move) => bytes(move.bytes) },
];
