const timeoutMs = 15_000;
let paused = false;

export const staleNotice = "Possibly out of date: no leader answers, so this is this node's own copy.";

/** Suspends or resumes all refreshes, and returns whether they are suspended. */
export function togglePause() {
  paused = !paused;
  return paused;
}

/** @type {(path: string, signal: AbortSignal) => Promise<{data: unknown, stale: boolean} | Failure>} */
async function get(path, signal) {
  try {
    // fetch refuses a relative URL if the page's address includes credentials.
    const url = new URL(`api/${path}`, location.origin + location.pathname);
    const response = await fetch(url, { signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]) });
    if (response.ok) return { data: await response.json(), stale: response.headers.has("Coordd-Stale") };
    return { message: (await response.text()).trim(), denied: [401, 403].includes(response.status) };
  } catch {
    return { message: "This node is not responding.", denied: false };
  }
}

/**
 * Fetches path now and then repeatedly, less often if it is slow. It stops when access is
 * denied, since each attempt would add to ACL LOG or prompt for a password.
 * @template T
 * @param {string} path
 * @param {number} intervalMs
 * @param {(data: T, stale: boolean) => void} onData stale says that no leader has confirmed the data
 * @param {(failure: Failure) => void} onFailure
 * @returns {() => void} stops polling
 */
export function poll(path, intervalMs, onData, onFailure) {
  const controller = new AbortController();
  const { signal } = controller;
  async function run() {
    while (!signal.aborted) {
      const started = performance.now();
      const result = await get(path, signal);
      if (signal.aborted) return;
      if ("data" in result) onData(/** @type {T} */ (result.data), result.stale);
      else onFailure(result);
      if ("denied" in result && result.denied) return;
      const delay = intervalMs + Math.min(4 * (performance.now() - started), 2 * intervalMs);
      do await new Promise((resolve) => setTimeout(resolve, delay));
      while ((paused || document.hidden) && !signal.aborted);
    }
  }
  void run();
  return () => controller.abort();
}
