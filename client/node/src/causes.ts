// What an error contains, and its text.

import { format, inspect } from "node:util";

const MAX_SHOWN = 10; // errors in one message or trace

/** Keeps an application's text on one line, and from controlling a terminal. */
export const escapeControls = (text: string): string =>
  text.replace(/\p{Cc}/gu, (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`);

/** Returns the members of a group, and the cause. A cause that is no Error is often the application's data. */
export function innerErrors(error: unknown): unknown[] {
  if (!(error instanceof Error)) return [];
  const members: unknown[] = error instanceof AggregateError && Array.isArray(error.errors) ? error.errors : [];
  const cause: unknown = Object.getOwnPropertyDescriptor(error, "cause")?.value;
  return cause instanceof Error ? [...members, cause] : members;
}

/** Returns an error and all that it contains, the outer ones first. Each appears once, also if there is a cycle. */
export function contentsOf(error: unknown, innerOf = innerErrors): unknown[] {
  const all = new Set([error]);
  for (const each of all) {
    for (const inner of innerOf(each)) all.add(inner);
  }
  return [...all];
}

const shownErrors = (error: unknown) =>
  contentsOf(error)
    .filter((each) => each instanceof Error)
    .slice(0, MAX_SHOWN);

/** Includes the inner errors, since "fetch failed" says little without them, and an AggregateError may have no text. */
export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return inspect(error);
  let text = "";
  for (const { message } of shownErrors(error)) {
    const own = format("%s", message);
    if (!text.includes(own)) text = text ? `${text}: ${own}` : own;
  }
  return text;
}

const MAX_REASON_LENGTH = 600; // a little more than the server keeps

/** Returns the text that the server records for an error. */
export function reasonOf(error: unknown): string {
  const text = error instanceof Error ? format("%s: %s", error.name, messageOf(error)) : messageOf(error);
  return text.slice(0, MAX_REASON_LENGTH);
}

/** Returns the stacks of an error and of its inner errors. Every line is indented, so none passes for a log entry. */
export function stacksOf(error: unknown): string {
  const lines = shownErrors(error).flatMap(({ name, message, stack }) => {
    const frames = format("%s", stack)
      .split("\n")
      .filter((line) => line.startsWith("    at "));
    return [format("  %s: %s", name, message), ...frames];
  });
  return lines.map(escapeControls).join("\n");
}
