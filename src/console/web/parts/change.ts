import { post } from "../shell/requests.ts";
import { toast } from "./toast.tsx";

/** Returns the `run` of a dialog that posts one request, and then shows `outcome`. */
export const change =
  (path: string, body: object, outcome: string, onChange?: () => void) => async (): Promise<void> => {
    await post(path, body);
    toast(outcome);
    onChange?.();
  };
