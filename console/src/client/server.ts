/** What messages call the server. The portal's visitors know no control plane. */
export const SERVER = import.meta.env.BASE_URL === "/portal/" ? "The portal" : "The control plane";
