/** Whether the console shows write actions (the broker's `http.console` setting). ACLs apply in either mode. */
export const canWrite = document.documentElement.dataset.mode !== 'read-only';
