/** Reads `tools/layers.json`, which says what may depend on what. */

import type { Project } from "../project.ts";

export const LAYERS_FILE = "tools/layers.json";

/** Folders and files of a package's `src`. Each may import only from those before it. */
type Floors = readonly (readonly string[])[];
/** Exceptions to the floors, with their reasons. */
type Reasons = Readonly<Record<string, string>>;

export interface Layers {
  /** By npm name: the packages that a package may depend on at run time. */
  readonly mayDependOn: Readonly<Record<string, readonly string[]>>;
  /** Modules of `packages/raft/src`. Each may import only from the layers before its own. */
  readonly raftLayers: readonly (readonly string[])[];
  /** By folder named `old-data`: the one file that may import from it. */
  readonly oldDataImporters?: Readonly<Record<string, string>>;
  readonly replicaFloors: Floors;
  /** Named as "importer -> imported". */
  readonly replicaUpwardImports: Reasons;
  /** The callbacks that a lower floor keeps, named as "receiver -> file that installs it". */
  readonly replicaUpwardLinks: Reasons;
  readonly libraryFloors: Floors;
  /** Named as "importer -> imported". */
  readonly libraryUpwardImports: Reasons;
  readonly nodeFloors: Floors;
  /** Named as "importer -> imported". */
  readonly nodeUpwardImports: Reasons;
  readonly memberFloors: Floors;
  /** Named as "importer -> imported". */
  readonly memberUpwardImports: Reasons;
  /** What `createMember` hands to a lower floor, named as "receiver -> file behind it". */
  readonly memberUpwardLinks: Reasons;
}

export function layersOf(project: Project): Layers {
  return JSON.parse(project.find(({ path }) => path === LAYERS_FILE)?.text ?? "{}");
}
