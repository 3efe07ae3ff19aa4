/** Rules about several fields of a plan: the core, the healing and the fault budget. */

import { ConfigError, majorityOf, type NodeId } from "@holdfast/raft";
import { destroyedNodes, renameNodes } from "../faults/faults.ts";
import { checkKnobs } from "./draw-knobs.ts";
import { need } from "./fields.ts";
import type { Plan } from "./plan.ts";
import { PlanError } from "./plan-error.ts";

/** Throws `PlanError` if the fields of a plan contradict each other. */
export function checkRules(plan: Plan): void {
  const { nodes, clocks, nodeKnobs, ids } = plan;
  need(clocks.length === nodes, "clocks", `must have ${nodes} elements`, clocks.length);
  const areIds = ids === undefined || (ids.length === nodes && new Set(ids).size === nodes);
  need(areIds, "ids", `must have ${nodes} different elements`, ids);
  for (const id of Object.keys(nodeKnobs)) checkNode(plan, Number(id), `nodeKnobs.${id}`);
  for (let id = 1; id <= nodes; id++) checkOptions(plan, id);
  checkHealing(plan);
  checkFaults(plan);
  checkBudget(plan);
}

function checkNode({ nodes }: Plan, id: NodeId, field: string): void {
  const fits = Number.isSafeInteger(id) && id >= 1 && id <= nodes;
  need(fits, field, `must be a node from 1 to ${nodes}`, id);
}

function checkOptions(plan: Plan, id: NodeId): void {
  try {
    checkKnobs(plan, id);
  } catch (error) {
    throw error instanceof ConfigError ? refusedOption(plan, id, error) : error;
  }
}

function refusedOption(plan: Plan, id: NodeId, cause: ConfigError): PlanError {
  const name = cause.field as keyof Plan["knobs"];
  const own = plan.nodeKnobs[id]?.[name];
  const field = own === undefined ? `knobs.${name}` : `nodeKnobs.${id}.${name}`;
  const rule = `is refused by the core (${cause.message})`;
  return new PlanError(field, rule, own ?? plan.knobs[name], { cause });
}

function checkHealing(plan: Plan): void {
  const { core, others } = plan.healing;
  for (const [at, id] of core.entries()) checkNode(plan, id, `healing.core[${at}]`);
  for (const id of Object.keys(others)) checkNode(plan, Number(id), `healing.others.${id}`);
  need(new Set(core).size === core.length, "healing.core", "must have each node once", core);
  const least = majorityOf(plan.nodes);
  need(core.length >= least, "healing.core", `must have a majority, ${least} nodes`, core);
  for (let id = 1; id <= plan.nodes; id++) {
    const places = Number(core.includes(id)) + Number(others[id] !== undefined);
    need(places === 1, "healing", "must have each node either in core or in others", id);
  }
}

function checkFaults(plan: Plan): void {
  const ids = new Set<number>();
  let before = 0;
  for (const [place, fault] of plan.faults.entries()) {
    const field = `faults[${place}]`;
    need(!ids.has(fault.id), `${field}.id`, "must be unique", fault.id);
    ids.add(fault.id);
    need(fault.at >= before, `${field}.at`, "must not be before the previous fault", fault.at);
    need(fault.at <= plan.safetyMs, `${field}.at`, "must be within safetyMs", fault.at);
    before = fault.at;
    renameNodes(fault, (id) => {
      checkNode(plan, id, field);
      return id;
    });
    if (fault.kind !== "disk-clone") continue;
    need(fault.of !== fault.who, `${field}.of`, "must differ from who", fault.of);
  }
}

/** Destructive faults are only allowed on a minority outside the core: see `Budget`. */
function checkBudget({ faults, healing, nodes, founds = false }: Plan): void {
  const destroyed = [...destroyedNodes(faults)];
  const most = nodes - majorityOf(nodes);
  need(destroyed.length <= most, "faults", `must damage ${most} nodes at most`, destroyed);
  const dead = faults.flatMap((fault) => (fault.kind === "disk-dead" ? [fault.who] : []));
  const broken = [...destroyed, ...dead];
  const inCore = broken.filter((id) => healing.core.includes(id));
  need(inCore.length === 0, "faults", "must not damage disks of the core", inCore);
  need(!founds || broken.length === 0, "founds", "needs undamaged disks on all nodes", broken);
  for (const fault of faults) {
    if (fault.kind !== "members") continue;
    const { voters } = fault;
    need(!founds, "founds", "needs all nodes as members", voters);
    const inCore = voters.filter((id) => healing.core.includes(id));
    const isLed = inCore.length >= majorityOf(voters.length);
    need(isLed, "faults", "must leave the core a majority of the voters", voters);
  }
}
