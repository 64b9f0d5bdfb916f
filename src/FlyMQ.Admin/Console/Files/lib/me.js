import { get } from './api.js';

/** The user who is logged in, and that user's rights. */
export const me = {};

export const loadMe = async (signal) => Object.assign(me, await get('me', null, signal));

/** Whether the user may do an operation, such as 'Alter', on the cluster. */
export const mayOnCluster = (operation) => me.cluster.includes(operation);

/** Whether the user may do an operation on a topic or group that the API has described. */
export const may = (resource, operation) => resource.operations.includes(operation);
