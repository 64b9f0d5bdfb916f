import { openDrawer } from '../components/dialog.js';
import { badge, card, empty, facts, link, muted, pageHead } from '../components/layout.js';
import { pagedList } from '../components/list.js';
import { opener, table } from '../components/table.js';
import { h, update } from '../lib/dom.js';
import { bytes, clock, dateTime, milliseconds, NONE, visible } from '../lib/format.js';

export default function slowRequests(page) {
  const legend = h('div.legend');
  const list = pagedList(page, {
    address: 'slow-requests',
    filters: { q: page.query.q },
    render(requests) {
      const seen = new Set(requests.flatMap((request) => workOf(request).map(({ stage }) => stage)));
      update(
        legend,
        Object.keys(COLORS)
          .filter((stage) => seen.has(stage))
          .map((stage) => h('span', swatch(stage), stage)),
      );
      return table(columns(Math.max(...requests.map((request) => request.took_ms))), requests);
    },
    whenEmpty: () =>
      empty(
        'gauge-high',
        'No requests yet',
        'When clients connect, their slowest requests appear here with the time of each stage.',
      ),
    everyMs: 5000,
  });
  return [
    pageHead('Slow requests', { text: 'Where the slowest requests of the last 15 minutes spent their time.' }),
    card(null, [h('div.toolbar', list.search('Request, topic or client'), h('div.push', legend)), list.content]),
  ];
}

/** A fetch that waits for new records is not slow, so that stage has no bar. */
const workOf = (request) => request.stages.filter(({ stage, ms }) => stage !== 'purgatory' && ms > 0);

const paler = (color) => `color-mix(in srgb, ${color} 50%, var(--surface))`;

// In the order of the stages.
const COLORS = {
  queue: 'var(--series-6)',
  decode: 'var(--series-7)',
  backpressure: 'var(--series-4)',
  append: 'var(--series-1)',
  read: 'var(--series-2)',
  handle: 'var(--series-5)',
  flush_wait: 'var(--series-3)',
  response_queue: paler('var(--series-6)'),
  encode: paler('var(--series-7)'),
  send: 'var(--series-8)',
};

const colorOf = (stage) => COLORS[stage] ?? 'var(--line-strong)';

const swatch = (stage) => h('span.swatch', { style: { background: colorOf(stage) } });

function bar(request, longestMs) {
  const parts = workOf(request).map(({ stage, ms }) => ({ stage, ms, text: `${stage} ${milliseconds(ms)}` }));
  return h(
    'div.stages',
    {
      role: 'img',
      'aria-label': parts.map(({ text }) => text).join(', '),
      style: { width: `${(100 * request.took_ms) / longestMs}%` },
    },
    parts.map(({ stage, ms, text }) =>
      h('span', { title: text, style: { flexGrow: (1000 * ms) / request.took_ms, background: colorOf(stage) } }),
    ),
  );
}

const columns = (longestMs) => [
  { title: 'Time', kind: 'tight', cell: (request) => opener(clock(request.time), () => openDetails(request)) },
  { title: 'Request', cell: (request) => [h('b', request.api), request.error && [' ', badge('bad', request.error)]] },
  { title: 'Topic', isOptional: true, cell: (request) => visible(request.topic ?? NONE) },
  { title: 'Client', isOptional: true, cell: (request) => muted(visible(request.client_id ?? NONE).slice(0, 30)) },
  { title: 'Took', kind: 'number', cell: (request) => milliseconds(request.took_ms) },
  { title: 'Stages', kind: 'grow', cell: (request) => bar(request, longestMs) },
];

function openDetails(request) {
  const total = request.stages.reduce((sum, { ms }) => sum + ms, 0);
  let start = 0;
  const steps = request.stages.map((step) => ({ ...step, start: (start += step.ms) - step.ms }));
  const place = ({ stage, ms, start }) => ({
    width: `${(100 * ms) / total}%`,
    marginLeft: `${(100 * start) / total}%`,
    background: colorOf(stage),
  });
  const stepColumns = [
    { title: 'Stage', kind: 'tight', cell: ({ stage }) => stage },
    { title: 'Took', kind: 'number tight', cell: ({ ms }) => milliseconds(ms) },
    { title: 'Timeline', cell: (step) => h('div.stages', { style: place(step) }) },
  ];
  openDrawer(`${request.api} in ${milliseconds(request.took_ms)}`, [
    h('div.framed', table(stepColumns, steps)),
    facts([
      ['Time', dateTime(request.time)],
      ['Request', `${request.api} version ${request.version}, ${bytes(request.bytes)}`],
      ['Error', request.error],
      ['Topic', request.topic && link(['topics', request.topic], request.topic)],
      ['Node', request.node],
      ['Client', request.client_id && visible(request.client_id)],
      ['Address', request.client_address],
      ['Software', visible(request.client_software)],
      ['Trace', request.trace_id && h('code', request.trace_id)],
    ]),
  ]);
}
