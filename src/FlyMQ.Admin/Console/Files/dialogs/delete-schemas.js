import { confirmDanger } from '../components/dialog.js';
import { toast } from '../components/notice.js';
import { path, send } from '../lib/api.js';
import { visible } from '../lib/format.js';
import { go } from '../lib/router.js';

/**
 * Asks, and deletes a subject or one of its versions. What prevents that is told before the question.
 * @param {string} subject
 * @param {number|null} version Null for all.
 * @param {boolean} permanent
 * @returns {Promise<void>}
 */
export async function confirmDeleteSchemas(subject, version, permanent) {
  const address = version === null ? path`subjects/${subject}` : path`subjects/${subject}/versions/${String(version)}`;
  const { summary } = await send('DELETE', address, { query: { permanent, dry_run: true } });
  confirmDanger({
    title: `Delete ${version === null ? '' : `version ${version} of `}${visible(subject)}?`,
    text: `${visible(summary)}${permanent ? ' It cannot be undone.' : ''}`,
    name: permanent ? subject : '',
    submit: permanent ? 'Delete permanently' : 'Delete',
    async action() {
      toast(visible((await send('DELETE', address, { query: { permanent } })).summary));
      // A permanent deletion may have taken the subject's last version.
      go(version === null || permanent ? ['schemas'] : ['schemas', subject], null);
    },
  });
}
