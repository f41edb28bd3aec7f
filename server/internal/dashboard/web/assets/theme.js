const storageKey = "coordd-theme";

/**
 * Follows the system's colour scheme until the button overrides it.
 * @param {HTMLElement} button
 */
export function setUpTheme(button) {
  const system = matchMedia("(prefers-color-scheme: dark)");
  const root = document.documentElement;
  /** @type {Storage | undefined} */
  let storage;
  try {
    storage = localStorage;
  } catch {
    // Site data is blocked, so the choice lasts until the next reload.
  }
  let chosen = storage?.getItem(storageKey);
  function apply() {
    root.dataset.theme = chosen ?? (system.matches ? "dark" : "light");
    button.textContent = root.dataset.theme === "dark" ? "Light" : "Dark";
    dispatchEvent(new Event("themechange"));
  }
  button.onclick = () => {
    chosen = root.dataset.theme === "dark" ? "light" : "dark";
    apply();
    storage?.setItem(storageKey, chosen);
  };
  system.onchange = apply;
  apply();
}
