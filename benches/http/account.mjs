// The deposit of the `bank` example, as a Restate virtual object.

import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

// The SDK needs this, and Node.js has it only from version 22.
Promise.withResolvers ??= () => {
  const resolvers = {};
  resolvers.promise = new Promise((resolve, reject) => Object.assign(resolvers, { resolve, reject }));
  return resolvers;
};

const account = restate.object({
  name: "Account",
  handlers: {
    /**
     * @param {restate.ObjectContext} ctx
     * @param {{ amount: number }} request
     * @returns {Promise<number>}
     */
    deposit: async (ctx, request) => {
      const balance = ((await ctx.get("balance")) ?? 0) + request.amount;
      ctx.set("balance", balance);
      return balance;
    },
  },
});

createServer(restate.createEndpointHandler({ services: [account] })).listen(9080, "127.0.0.1");
