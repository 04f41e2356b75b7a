// Dialogs. One that acts shows a preview and the equivalent command first, and acts only on what it has shown.
import { sleep } from "./api.js";
import { button, copyButton, fill, h, notice, reveal, toast, valuesOf } from "./dom.js";

let opened = 0;

export function openDialog(title, ...content) {
  const id = `dialog-${++opened}`;
  const dialog = h("dialog", { "aria-labelledby": id, onclose: () => dialog.remove() }, h(".stack", h("h2", { id }, title), content));
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

export const closeButton = (label) => button(label, (event) => event.target.closest("dialog").close());

const commandBox = (text) =>
  h(
    ".command.stack.tight",
    h(".row", h("span.grow.quiet", "The same on the command line"), copyButton(text, "the command")),
    h("pre", { tabindex: 0 }, text),
    /\$\{SECRET|env\.SECRET/.test(text) && h("p.quiet", "It takes the secret from the exported variable SECRET."),
  );

/**
 * preview(values, task) resolves to {command, content, blocked, ...}, and act(values, task, thatResult) to a message.
 * A task has a signal, and say(text) for progress. Cancelling lets the current request of an act finish.
 * A preview's basis stands for the state that it relies on. It is previewed again before the act, which needs the same basis.
 * That preview's task has `confirming`.
 * quick: the form says it all, so it may be submitted before the preview has arrived.
 */
export function actionDialog(page, { title, fields = null, verb, danger = false, quick = false, preview, act }) {
  const outlook = h(".stack"),
    progress = h("p.quiet", { role: "status", hidden: true }),
    problem = h(".stack", { role: "alert" });
  const submit = h(`button.primary.${danger ? "danger" : ""}`, verb),
    controls = h(".stack", fields);
  const form = h("form.stack", controls, outlook, progress, problem, h(".row.buttons", closeButton("Cancel"), submit));
  const dialog = openDialog(title, form);
  let running, previewed;

  async function attempt(work) {
    running?.abort();
    const { signal } = (running = new AbortController());
    const say = (text) => signal.aborted || (fill(progress, text).hidden = !text);
    form.ariaBusy = "true";
    fill(problem);
    try {
      return await work({ signal, say });
    } catch (error) {
      if (!signal.aborted) fill(problem, notice(error.message, "bad"));
      else if (controls.inert) toast(error.message);
    } finally {
      say("");
      if (!signal.aborted) form.ariaBusy = null;
    }
  }

  const show = (result) => fill(outlook, result?.content, result?.command && commandBox(result.command));

  async function actIfUnchanged(task, result) {
    if (result.basis !== undefined) {
      const now = await preview(valuesOf(form), { ...task, signal: page.signal, confirming: true });
      if (task.signal.aborted) return null;
      if (now.basis !== result.basis) {
        show((previewed = now));
        throw new Error("Nothing was done, because the state has changed since the preview. This is the new preview.");
      }
    }
    try {
      return await act(valuesOf(form), task, result);
    } catch (error) {
      // Something may have been done or have changed, so the preview no longer holds.
      if (!quick || !error.status || error.status === 409) {
        show((previewed = null));
        fill(submit, "Preview again");
      }
      throw error;
    }
  }

  function look(pause) {
    reveal(form);
    fill(submit, verb).disabled = !quick;
    previewed = attempt(async (task) => {
      await sleep(pause);
      let result;
      try {
        if (!task.signal.aborted && !form.querySelector(":invalid:not([name=confirm])")) result = await preview(valuesOf(form), task);
      } finally {
        if (!task.signal.aborted) {
          show(result);
          submit.disabled = Boolean(result?.blocked);
        }
      }
      return !task.signal.aborted && result;
    });
  }

  form.addEventListener("input", (event) => event.target.name === "confirm" || look(150));
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    const result = await previewed;
    if (controls.inert) return;
    if (!result || result.blocked) return look(0);
    if (!form.reportValidity()) return; // The preview may have added a field.
    submit.disabled = controls.inert = true;
    const message = await attempt((task) => actIfUnchanged(task, result));
    submit.disabled = controls.inert = false;
    if (!message) return submit.focus();
    dialog.close();
    toast(message);
    page.refresh();
  });
  dialog.addEventListener("close", () => running.abort());
  look(0);
}

/**
 * For an action that is one command. body(values) gives its arguments, and done(values, output) a message.
 * check(values) may throw an objection, or return remarks. plan(values, theCommandsPreview) resolves to {content, basis}.
 */
export function commandDialog(
  page,
  action,
  { title, verb, fields = null, danger = false, call = "run", body = (values) => values, check = null, plan = null, quick = !plan, done },
) {
  actionDialog(page, {
    title,
    verb,
    fields,
    danger,
    quick,
    preview: async (values, task) => {
      const content = await check?.(values);
      const shown = await page.call(call, { action, ...body(values), preview: true }, task.signal);
      return { ...shown, content, ...(await plan?.(values, shown)) };
    },
    act: async (values) => done(values, (await page.call(call, { action, ...body(values) }, null)).output?.trim()),
  });
}
