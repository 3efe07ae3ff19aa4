/** Answers the requests of a stream side by side, and yields the responses in their order. */

/** No further request is read while this many aren't answered. */
const RUNNING_MAX = 256;

export async function* pipelined<Q, R>(
  requests: AsyncIterable<Q>,
  answer: (request: Q) => Promise<R>,
): AsyncGenerator<R, void> {
  const source = requests[Symbol.asyncIterator]();
  const running: Promise<{ readonly response: R }>[] = [];
  let next: Promise<IteratorResult<Q>> | undefined = source.next();
  while (next !== undefined || running.length > 0) {
    const wanted = next !== undefined && running.length < RUNNING_MAX ? [next] : [];
    const step = await Promise.race([...running.slice(0, 1), ...wanted]);
    if ("response" in step) {
      void running.shift();
      yield step.response;
    } else if (step.done === true) {
      next = undefined;
    } else {
      running.push(later(answer(step.value).then((response) => ({ response }))));
      next = later(source.next());
    }
  }
}

/** Its failure is thrown when its turn comes, if that ever does. */
function later<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}
