/** `holdfast/sim` in the checkout. Not compiled: the library builds without the simulator. */

export * from "@holdfast/sim";
