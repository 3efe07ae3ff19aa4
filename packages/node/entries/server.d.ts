/** `holdfast/server` in the checkout. Not compiled, because that would be a cycle of projects. */

export * from "@holdfast/server";
