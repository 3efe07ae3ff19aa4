/** Answers the expected errors of the cluster with their HTTP status, such as 409 for `Refused`. */

import { type ArgumentsHost, Catch, HttpException } from "@nestjs/common";
import { BaseExceptionFilter } from "@nestjs/core";
import { NotDone, Refused, Unknown } from "holdfast";

@Catch(Refused, NotDone, Unknown)
export class ClusterErrorFilter extends BaseExceptionFilter {
  override catch(error: Refused | NotDone | Unknown, host: ArgumentsHost): void {
    super.catch(new HttpException(error.message, error.statusCode), host);
  }
}
