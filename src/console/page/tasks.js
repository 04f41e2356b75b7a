// A service's tasks, and what is wrong with them.
import { badge, button, h, quiet } from "./dom.js";
import { duration, plural, sentence, time, zoneName } from "./format.js";
import { ask } from "./monitor.js";
import { worstFirst } from "./status.js";
import { localTable } from "./table.js";

/** @import { Page } from "./api.js" */
/** @import { Finding } from "./status.js" */
/** @typedef {{serviceName: string, runningCount: number, desiredCount: number, events: {createdAt: number, message: string}[]}} Service */
/** @typedef {Record<string, any>} Task as DescribeTasks returns it */

export const TROUBLE = / exited | floods | cannot | dropped| failed: | will never run/;
const EXIT = /task (\S+) exited with code (-?\d+)/;
const ERROR = /error|exception|fatal|panic|fail|denied|refused|cannot|not found|in use|caused by/i;
const LEVEL = /\b(TRACE|DEBUG|INFO|WARN|WARNING|ERROR|SEVERE|CRITICAL|FATAL)\b/;
const HARMLESS_LEVELS = ["TRACE", "DEBUG", "INFO"];
const STACK_FRAME = /^\s+(at |\.\.\. \d+ |File ")/;
const RECENT_MS = 300000;
const SETTLED_MS = 60000;
const ERROR_LINES = 4;
const ERROR_CHARACTERS = 400;
const STOPPED_SHOWN = 5;

/** @type {(service: Service, now: number) => Service["events"]} */
const recentEvents = (service, now) => service.events.filter((e) => e.createdAt * 1000 > now - RECENT_MS);

/**
 * @param {Service} service
 * @param {number} now
 * @param {Node} [lastError]
 * @returns {Finding[]}
 */
export function taskFindings(service, now, lastError) {
  const events = recentEvents(service, now),
    exits = events.filter((e) => EXIT.test(e.message)),
    other = events.find((e) => TROUBLE.test(e.message) && !EXIT.test(e.message)),
    missing = service.desiredCount - service.runningCount;
  const crashing = exits.length > 1 && service.desiredCount > 0 && (missing > 0 || exits[0].createdAt * 1000 > now - SETTLED_MS);
  return [
    exits.length > 0 && {
      level: crashing ? "error" : "warning",
      title: crashing ? "Crashing" : "Task exited",
      problem: `${plural(exits.length, "task")} exited unexpectedly in the last ${duration(RECENT_MS)}, most recently with code ${exits[0].message.match(EXIT)[2]}.`,
      more: lastError,
      remedy: "A task that exits is started again. Fix the cause that its output names, in the program or in the services file.",
    },
    other && { level: "warning", title: "Warning", problem: sentence(other.message) },
    missing > 0 &&
      !exits.length && {
        level: "warning",
        title: "Tasks missing",
        problem: `The service is waiting for ${plural(missing, "task")} to start.`,
        remedy: "If this persists, check the command in the services file. The lag monitor's log has the reason.",
      },
  ].filter(Boolean);
}

/**
 * The findings of a service's tasks and of its group together.
 * @param {Service} service
 * @param {{findings?: Finding[], absent?: boolean, lag_reason?: string}} group as waitingFor returns it
 * @param {number} now
 * @param {Node} [lastError]
 * @returns {Finding[]}
 */
export function serviceFindings(service, group, now, lastError) {
  const own = taskFindings(service, now, lastError);
  let found = group.findings ?? [
    group.absent
      ? { level: "note", title: "No consumers", problem: "The service's group does not exist yet." }
      : { level: "warning", title: "Unknown", problem: `The group cannot be checked: ${group.lag_reason}.` },
  ];
  const outside = {
    level: "warning",
    title: "Not consuming",
    problem: "Tasks are running, but none of them is a member of the group.",
    remedy: "Unless they are still starting, look in their output for a failed login or connection, and check the group's name.",
  };
  if (own[0]?.level === "error") found = found.filter((f) => f.title !== "No consumers");
  else if (service.runningCount) found = found.map((f) => (f.title === "No consumers" ? outside : f));
  return worstFirst([...own, ...found]);
}

/**
 * The lines from the last one that looks like an error, or else the last ones.
 * @param {string[]} output
 * @returns {string}
 */
function errorIn(output) {
  const lines = output.filter((line) => !line.startsWith("[moldau] ") && !STACK_FRAME.test(line));
  const at = lines.findLastIndex((line) => ERROR.test(line) && !HARMLESS_LEVELS.includes(line.match(LEVEL)?.[0]));
  const chosen = at < 0 ? lines.slice(-ERROR_LINES) : lines.slice(at, at + ERROR_LINES);
  return chosen.map((line) => (line.length > ERROR_CHARACTERS ? `${line.slice(0, ERROR_CHARACTERS)}…` : line)).join("\n");
}

/**
 * Returns a function that loads the error of the task that exited last. Each task's output is read once.
 * @param {Page} page
 * @returns {(service: Service, now: number) => Promise<Node | undefined>}
 */
export function lastErrors(page) {
  let known, element;
  return async (service, now) => {
    const task = recentEvents(service, now)
      .map((e) => e.message.match(EXIT)?.[1])
      .find(Boolean);
    if (!task) return undefined;
    if (task !== known) {
      try {
        const output = await ask(page, "output", { service: service.serviceName, task });
        const text = errorIn((output?.events ?? []).map((e) => e.message).toReversed());
        element = text ? h("pre", text) : quiet("The task left no output.");
        known = task;
      } catch (error) {
        element = quiet(error.message);
        known = error.status === 403 && task;
      }
    }
    return element.cloneNode(true);
  };
}

/** @type {(task: Task) => string} */
const idOf = (task) => task.taskArn.split("/").at(-1);

/** @type {(task: Task) => HTMLElement} */
function taskBadge(task) {
  if (task.lastStatus !== "STOPPED") return badge(task.lastStatus === "RUNNING" ? "Running" : "Stopping");
  return task.stopCode === "EssentialContainerExited" ? badge(`Exit code ${task.containers[0].exitCode}`, "warn") : badge("Stopped");
}

/**
 * Returns a function that shows the running tasks, and those that stopped last.
 * @param {(task: string) => void} showOutput
 * @returns {(tasks: Task[]) => HTMLElement}
 */
export function taskTable(showOutput) {
  const show = localTable(
    "tasks",
    [
      ["Task", (t) => h("code", { title: idOf(t) }, idOf(t).slice(0, 8))],
      ["Status", taskBadge],
      ["Port", (t) => t.containers[0].networkBindings?.[0]?.hostPort.toString(), "number.minor"],
      ["Process", (t) => t.containers[0].runtimeId, "number.minor"],
      [`Started (${zoneName()})`, (t) => time(t.startedAt * 1000).slice(5), "minor"],
      ["Ended", (t) => t.stoppedAt && `${t.stoppedReason}, after ${duration((t.stoppedAt - t.startedAt) * 1000)}`, "words.minor"],
      ["_Output", (t) => button("Output", () => showOutput(idOf(t)), "plain", `Output of task ${idOf(t).slice(0, 8)}`), "number"],
    ],
    "The service has no tasks.",
  );
  return (tasks) => {
    const stopped = tasks.filter((t) => t.stoppedAt).sort((a, b) => b.stoppedAt - a.stoppedAt);
    return show([...tasks.filter((t) => !t.stoppedAt), ...stopped.slice(0, STOPPED_SHOWN)]);
  };
}
