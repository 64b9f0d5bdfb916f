import { h, icon } from '../lib/dom.js';
import { amount, count, NONE, plural, seconds } from '../lib/format.js';
import { badge, link, meter, muted, status } from './layout.js';

const GAPS = {
  hidden_topics: ['Hidden topics', 'it reads topics that you may not see'],
  no_offsets: ['No offsets', 'it has no offset and no assigned partition'],
};

const STATE_TONES = { Stable: 'good', Empty: 'plain', Dead: 'plain' };

export const groupState = (state) =>
  status(
    STATE_TONES[state] ?? 'info',
    state.replace(/\B[A-Z]/g, (c) => ` ${c.toLowerCase()}`),
  );

const isSteady = (lag) => Math.abs(lag.trend) < 0.05;

/** Why the figures of a lag are only lower bounds, as a label and in words. Null if they are whole. */
export function gapOf(lag) {
  if (!lag) return ['No leader answers', 'no leader answers'];
  if (lag.unknown_partitions)
    return ['No leader answers', `no leader answers for ${plural(lag.unknown_partitions, 'partition')}`];
  return GAPS[lag.unknown_reason] ?? null;
}

/** The broker gives a group that has stopped some time to commit again. Meanwhile it is shown by its trend. */
export const keepsUp = (lag) =>
  !gapOf(lag) && (lag.records === 0 || (lag.clears_in_seconds === 0 && lag.seconds < 10));

/** The unread records. They are a lower bound while a partition is offline. */
export function lagRecords(lag) {
  if (!gapOf(lag)) return count(lag.records);
  return lag?.records ? `≥ ${count(lag.records)}` : 'Unknown';
}

export const lagSeconds = (lag) => `${gapOf(lag) && lag?.seconds ? '≥ ' : ''}${seconds(lag?.seconds)}`;

export function trend(lag) {
  const gap = gapOf(lag);
  if (gap) return badge(!lag || lag.unknown_partitions ? 'bad' : 'plain', icon('circle-question'), gap[0]);
  if (lag.records === 0) return badge('good', icon('check'), 'Caught up');
  if (lag.trend === null) return muted(NONE);
  if (keepsUp(lag)) return badge('good', icon('check'), 'Keeps up');
  if (isSteady(lag)) return badge('plain', icon('minus'), 'Steady');
  return lag.trend > 0
    ? badge('warn', icon('arrow-trend-up'), `Grows ${amount(lag.trend)}/s`)
    : badge('info', icon('arrow-trend-down'), `Falls ${amount(-lag.trend)}/s`);
}

export function clearsIn(lag) {
  if (!lag || lag.records === 0 || lag.clears_in_seconds === 0 || lag.trend === null) return NONE;
  return lag.clears_in_seconds === null ? 'Never' : seconds(lag.clears_in_seconds);
}

/** The columns of a table of groups. The bars compare the groups' lag in seconds. */
export function groupColumns(groups, { isShort } = {}) {
  const longest = Math.max(10, ...groups.map(({ lag }) => lag.seconds));
  const behind = ({ lag }) => h('span.metered', lagSeconds(lag), meter(lag.seconds / longest));
  return [
    { title: 'Group', kind: 'grow', sort: 'id', cell: ({ id }) => link(['groups', id], id) },
    { title: 'State', isOptional: true, cell: ({ state }) => groupState(state) },
    !isShort && { title: 'Type', isOptional: true, cell: ({ type }) => muted(type) },
    !isShort && {
      title: 'Members',
      kind: 'number',
      sort: 'members',
      isOptional: true,
      cell: ({ members }) => count(members),
    },
    { title: 'Lag', kind: 'number', sort: 'lag', cell: ({ lag }) => lagRecords(lag) },
    { title: 'Behind', kind: 'number', sort: 'lag_seconds', cell: behind },
    {
      title: 'Trend',
      sort: 'trend',
      isOptional: true,
      cell: ({ lag }) => trend(lag),
    },
    !isShort && {
      title: 'Cleared in',
      kind: 'number',
      sort: 'clears_in_seconds',
      isOptional: true,
      cell: ({ lag }) => clearsIn(lag),
    },
  ];
}
