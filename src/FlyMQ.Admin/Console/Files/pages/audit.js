import { button, select } from '../components/controls.js';
import { openDrawer } from '../components/dialog.js';
import { missingNodesNotice } from '../components/health.js';
import { badge, card, empty, facts, muted, pageHead } from '../components/layout.js';
import { pagedList } from '../components/list.js';
import { notice } from '../components/notice.js';
import { opener, table } from '../components/table.js';
import { get, request } from '../lib/api.js';
import { fill, h } from '../lib/dom.js';
import { download } from '../lib/download.js';
import { clock, dateTime, NONE, plural, visible } from '../lib/format.js';
import { once } from '../lib/live.js';

const TYPES = [
  ['', 'All events'],
  ['auth', 'Logins'],
  ['access', 'Access checks'],
  ['topic', 'Topics'],
  ['group', 'Groups'],
  ['user', 'Users'],
  ['acl', 'Access rules'],
  ['config', 'Configuration'],
  ['schema', 'Schemas'],
  ['cluster', 'Cluster'],
  ['request', 'Changed nothing'],
  ['audit', 'The trail itself'],
];
const RESULTS = [
  ['', 'Any result'],
  ['success', 'Success'],
  ['failure', 'Failure'],
  ['denied', 'Denied'],
];
const TONES = { success: 'good', failure: 'bad', denied: 'warn' };

export default function audit(page) {
  const { type, result, user, resource } = page.query;
  const list = pagedList(page, {
    address: 'audit/events',
    filters: { type, result, user, resource },
    render: (events) => table(COLUMNS, events, { key: (event) => event.id }),
    whenEmpty: () => empty('shield-halved', 'No events yet', 'Logins, denials and changes appear here.'),
    everyMs: 10_000,
  });
  const choice = (name, label, options) =>
    select(name, options, page.query[name], {
      'aria-label': label,
      onchange: ({ target }) => list.filter({ [name]: target.value }),
    });

  const chain = h('div', notice('info', 'Verifying the hash chain…'));
  const verify = once(page, async (signal) =>
    fill(
      chain,
      await get('audit/verify', null, signal).then(verdictOf, (error) =>
        notice('warn', `The chain was not verified. ${error.message}`),
      ),
    ),
  );

  const exported = h('div.problem');

  async function save() {
    const response = await request('GET', 'audit/export', {
      query: { ...list.filters, format: 'csv' },
      signal: page.signal,
    });
    const missing = response.headers.get('FlyMQ-Missing-Nodes')?.split(', ');
    download(missing ? `audit-without-node-${missing.join('-')}.csv` : 'audit.csv', await response.blob());
    fill(exported, missing && notice('warn', `The export lacks the events of node ${missing.join(' and ')}, which did not answer.`));
  }

  const actions = [
    button('Verify again', verify, { symbol: 'link' }),
    button('Export CSV', save, { symbol: 'download' }),
  ];
  const filters = [
    list.search('Resource', 'resource'),
    list.search('User', 'user'),
    choice('type', 'Event', TYPES),
    choice('result', 'Result', RESULTS),
  ];
  return [pageHead('Audit trail', { actions }), chain, exported, card(null, [h('div.toolbar', filters), list.content])];
}

function verdictOf({ intact, trails, missing_nodes: missing }) {
  // A trail that is switched off or cannot be read has no hash.
  const { broken, unread } = Object.groupBy(
    trails.filter((trail) => trail.problem),
    (trail) => (trail.last_hash ? 'broken' : 'unread'),
  );
  const told = (tone, title, some) =>
    some && notice(tone, h('b', title), some.map(({ node, problem }) => h('div', `Node ${node}: ${problem}`)));
  if (!intact)
    return h('div.stack', told('bad', 'The chain is broken.', broken), told('warn', 'The chain was not verified.', unread), missingNodesNotice(missing));
  if (trails.every((trail) => trail.lines === 0)) return notice('info', 'The trail has no lines yet.');
  const lines = plural(
    trails.reduce((sum, trail) => sum + trail.lines, 0),
    'line',
  );
  const where = trails.length > 1 ? ` on ${trails.length} nodes` : '';
  return notice(
    'good',
    h('b', 'The chain is intact. '),
    `Verified the hashes of ${lines}${where} at ${clock(Date.now())}.`,
  );
}

const resultOf = ({ result }) => badge(TONES[result], RESULTS.find(([value]) => value === result)[1]);

const timeOf = ({ timestamp }) => [h('span.muted.optional', `${dateTime(timestamp).split(' ')[0]} `), clock(timestamp)];

const COLUMNS = [
  { title: 'Time', kind: 'tight', cell: (event) => opener(timeOf(event), () => openEvent(event)) },
  { title: 'Event', cell: (event) => h('code', event.type) },
  { title: 'User', cell: (event) => (event.user === null ? muted('the broker') : visible(event.user).slice(0, 40)) },
  { title: 'Action', isOptional: true, cell: (event) => event.action },
  { title: 'Resource', kind: 'grow', cell: (event) => visible(event.resource) },
  { title: 'From', isOptional: true, cell: (event) => muted(event.client_ip ?? NONE) },
  { title: 'Result', cell: resultOf },
];

const text = (value) => (value === null ? muted('not set') : h('code', visible(value)));

const CHANGE_COLUMNS = [
  { title: 'Key', cell: (change) => text(change.key) },
  { title: 'Before', cell: (change) => text(change.old) },
  { title: 'After', cell: (change) => text(change.new) },
];

function openEvent(event) {
  const { changes, ...details } = event.details;
  const labelOf = (name) => (name === 'api' ? 'Request' : name[0].toUpperCase() + name.slice(1).replaceAll('_', ' '));
  openDrawer(event.type, [
    facts([
      ['Time', dateTime(event.timestamp)],
      ['Result', resultOf(event)],
      ['User', visible(event.user ?? 'the broker')],
      ['From', event.client_ip],
      ['Action', event.action],
      ['Resource', visible(event.resource)],
      ...Object.entries(details).map(([name, value]) => [labelOf(name), visible(String(value))]),
    ]),
    changes?.length > 0 &&
      h('section.payload', h('h3', 'Changes'), h('div.framed.wrapping', table(CHANGE_COLUMNS, changes))),
    h(
      'section.payload',
      h('h3', 'In the chain'),
      facts([
        ['Line', `${event.seq} of node ${event.node_id}`],
        ['Hash', text(event.hash)],
        ['Previous hash', text(event.prev)],
      ]),
    ),
  ]);
}
