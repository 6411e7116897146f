--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: akt_entities; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_entities (
    kind text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    epoch bigint DEFAULT 1 NOT NULL,
    sequence bigint DEFAULT 0 NOT NULL,
    last_event bigint DEFAULT 0 NOT NULL,
    state_event bigint DEFAULT 0 NOT NULL,
    state bytea
)
WITH (fillfactor='50');


--
-- Name: akt_events; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_events (
    kind text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    number bigint NOT NULL,
    slice bigint NOT NULL,
    "position" bigint NOT NULL,
    "time" bigint NOT NULL,
    data bytea NOT NULL,
    is_expired boolean DEFAULT false NOT NULL
);


--
-- Name: akt_keys; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_keys (
    kind text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    revision bigint NOT NULL,
    wrapped bytea NOT NULL
);


--
-- Name: akt_keys_meta; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_keys_meta (
    version bigint NOT NULL
);


--
-- Name: akt_meta; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_meta (
    version bigint NOT NULL,
    id bigint NOT NULL
);


--
-- Name: akt_offsets; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_offsets (
    kind text NOT NULL COLLATE pg_catalog."C",
    slice bigint NOT NULL,
    projection text NOT NULL COLLATE pg_catalog."C",
    "position" bigint NOT NULL
)
WITH (fillfactor='20');


--
-- Name: akt_projections; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_projections (
    name text NOT NULL COLLATE pg_catalog."C",
    kind text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    data bytea NOT NULL
);


--
-- Name: akt_records; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_records (
    kind text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    name bytea NOT NULL,
    due bigint,
    wake bigint,
    data bytea NOT NULL
);


--
-- Name: akt_slices; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.akt_slices (
    kind text NOT NULL COLLATE pg_catalog."C",
    slice bigint NOT NULL,
    "position" bigint NOT NULL
)
WITH (fillfactor='20');


--
-- Name: totals; Type: TABLE; Schema: public; Owner: -
--

CREATE TABLE public.totals (
    id bigint NOT NULL,
    amount bigint,
    events bigint
);


--
-- Data for Name: akt_entities; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_entities VALUES ('compat.Journal', '\x0000000000000000', 2, 17, 0, 0, '\xe1000000000d5cf7bb7b1b2e28fd33800856cb196ad06c60c1f854c33a8b4d4f4080f99b6cc66394d2bbcbe6bda584e7f3854c7da7d6c282be95726427f325a900dd988a3645c6729d00b398bc7495a8ff4e900eea05419fa052acc74f1954ba34dffb4d8ef4fa4918f5ba290703286d2a340c827549f54bbc4467b1ab6a46f57c68bf017a0e5d609885a2b766bbdf27313d749c9504fe7998541fd42980ffed90ad5f99fa2b9a86d01da6230dcd69095b80db753895223d6c16b3c847a0');
INSERT INTO public.akt_entities VALUES ('compat.Inbox', '\x0000000000000000', 1, 6, 0, 0, '\xe100000000f129f11c822dea25557a668e79f30ee83c9746a262793f3821b6b6cad70044b6113f216a36486953f6119e6054861ddbe2512209c78c34595df626692ce4ce642cd8bf4f98d8c3559bb6a0');
INSERT INTO public.akt_entities VALUES ('compat.Account', '\x0000000000000000', 2, 6, 6, 4, '\xe10000000015a3b00da75af7b9b5333c4731199aca1ad0ced10c8dc6cce93843cdb9da37f0b3f2e3548d3f19642c7a23c902928071920d686fcacf');
INSERT INTO public.akt_entities VALUES ('compat.Account', '\x0000000000000001', 2, 6, 6, 4, '\xe10000000047837862044cc8b639545e2851c14ae4a0dd1b97d0f4d6bb5dedabbf8c14f0b68638f1afe1d3182d73b89ec0350f95ec225ae6e3612c');
INSERT INTO public.akt_entities VALUES ('akt.encryption', '\x', 2, 1, 0, 0, '\xe100000000531fb7e0b26ec8913c2b826575e7f6d864aeefe17165260f1ed93b840e674f4c3e35beb797c3e8');
INSERT INTO public.akt_entities VALUES ('compat.Transfer', '\x00000000000000023130', 1, 3, 0, 0, '\xe100000000a3a3dad25f9ca2c8d69a443e619f1faa6d3ce6ca103a4f2dcdcf80b90115db4d0a3887eacd2ab023e25b32e4a5697fe6d7b8822a087842be54507a6dba8a866adf2a04b9e028305ca69278ca1b109c4a2f31e9adbc8f794360fee56629ffd339660ea0daf5901abf2c22d07aed79bf34c5aff5d292ec42efa6f32c986a4821462f06d91c9da425eaf49ceb5fe8313b88d5d064fadca3a1f0cc5a4b7e313944922f95b782789509e18996c84ab60690073fb4d44b4e5964c87b289e6aa70929e524fa1f5cd2f31dd8492a58427f9995861050c6f58e4f710f94ea42e86f2b8696829b651a4e2f123d36d73b8f8226df6d8bc0d858a351f35e21214c1191fe07e107b56de09972ffd8504d830e4aaa132a8974748b174a2333a3b58c7f5544b214137e8b5b555f36f37649721d3b23cf40243e14aa4b9633bfacf4d46187a53fdb169fa314c38708e6644f5489ee96a2659750e3e0d7865d9adab539f5e250dd41f07e0973eb844cdc2327c1f71b8a6a77059a6bdfa65eb0468d4c833f955f442eeac4dc4859e9b6f97783a58d3b35defc32a1d3dea6bac71643f7576a8d028561beea6b81e8e49b42fa0f5caeb2a9e289c07383554bd25730cc01d30205b45fff878fb1f1db867beb78170862d8414e0ae365e866a19cf6866a80b0635bdb41efd006383cf5c5002a9d2c0c8f7ba1f72f66897c21fceb7acdc7e0435cf0140a0e27c48dfd48f767fe0cfe9efe7fdc28949669fa9f7c4e0216f54b14d1e0f489b9452c1733634aa64b0fc80e44ed9ab654d8ca658a98d6a69955f4326728284bcce5f8b87fca071562b08c63');
INSERT INTO public.akt_entities VALUES ('compat.Sequence', '\x0000000000000000', 2, 6, 0, 0, '\xe1000000004e2f8dad073869261d93d0c4fc71a6a1c586fa537e4604beb96a89f5d41b5fa61f834281b31ac62007fcd25fb1369306ace4b5ca');
INSERT INTO public.akt_entities VALUES ('compat.Account', '\x00000000000003fc', 1, 1, 1, 0, NULL);
INSERT INTO public.akt_entities VALUES ('compat.Sequence', '\x0000000000000001', 2, 6, 0, 0, '\xe100000000c28ceddc078e5fe4601e1a9e4f02c45cd2afd53f936e98a363eb43c6eb3b4451eeaa6a6c862f8d53f5e8271a205097632fad009e');
INSERT INTO public.akt_entities VALUES ('compat.Transfer', '\x00000000000000023131', 1, 1, 0, 0, '\xe1000000005157706ca5b7446f9c345c15563786f282b173465f9bb503ff43e192b64d4e673bfa6b50d0c08361907ab806482d0420344c5b74d7ed8d1b2eed0623afed3ef0ab158ba40c7409ac20a2969f7c4cb176714f7c9252398418ee68d05246742a7031e4c0fa37a8c698846bd5f159de9ef9c2a4137263c47ed779c37ab7b01e577d0b03fcdea3d5fe923d9f2b2168111c53ed3be5c58105265b563bd31ff96aedae85b4f69286798fc69753ad33f53e7bdaad1dad42626989089c06054d4a4f2f8be22f8b0feebcdda31169c335e86cec814ebfc6f9a392bd7cc3251690e51d965b11feff55c42b2ee8e4facb463a7e8748d26a649fe66020255de4a320138297f3f0a7935fd05e59ce6a0a329eab956c637d3d80c954968f96b46944cfa8b1beffed3d1254f324610855842e2b09862592f8960e6647aa374aa33ed6609e583902ad33c1b2ce1795673897721b541f0f2755cce8cb6650598f9a4aed091e5b182e56b3c9cde2f24a6f6339ffd247d1a313a3251dadcd653f6b06b97f7dead9a575829b938ee7711dabae');
INSERT INTO public.akt_entities VALUES ('compat.Journal', '\x0000000000000001', 2, 18, 0, 0, '\xe10000000080a2f419422091af1d94176c3daa9eba14dce9aaf9764d47e6262d8a6654dca147fbe82453315e425af6d0364fd6ce46d044997db3ef9ef29642c224850c87f2746d8e116c60cbf8bd3eb2fc73933bf25d685b3b4e6cade31c4555cdca0e078f0f47a18cc0ba6288756b879b3153252d9adaee024c8b75f77116fcbc52ee6ba49b0985462b7b35ff09ac710ca1aa1e93b9ba59d18c1d5cd86a3a0cd86886dfa56bdd77824ff532244ee145861e4bb23f666796841352547bf6');
INSERT INTO public.akt_entities VALUES ('compat.Inbox', '\x0000000000000001', 1, 6, 0, 0, '\xe10000000017e2c6d78f6a9740178a64fdce699726004ba716305c82e095094081e31dfc8397657fe4a11ba9826832118603fe8106236561cfc7a2f54e5706e912c7cd0826e7b670c1708cc8d39f7580');
INSERT INTO public.akt_entities VALUES ('compat.Sequence', '\x00000000000003fc', 1, 1, 0, 0, NULL);
INSERT INTO public.akt_entities VALUES ('compat.Account', '\x00000000000003fe', 1, 1, 1, 0, NULL);


--
-- Data for Name: akt_events; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000000', 1, 44, 1, 1000000119, '\xe100000000aa69fc81e0f595ada3e85ec9a6bb735ac1fdb035a91e243ff11d682cb11f6617a33e89b0b7218a6f27758c3b2be2f80e', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000001', 1, 33, 1, 1000000129, '\xe100000000c2783819d7dfbdab0605ebb00f8ee5242103f688de9bf504281f45bfb2d2c8c7ca09ad714d7363802aee19912f1b9352', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000000', 2, 44, 2, 1000000245, '\xe10000000042bbac50390aca523c9fa9fed0e878ae0165cb3f03d88ee0923989a2073359e2618243a35de305803f4614128b0b598d', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000001', 2, 33, 2, 1000000245, '\xe100000000d3e8b7661c37b66725321e5dbb8d23205eb6dd77f3ebffbc209ba9d1770e9a75cc2754098db48ee2f8946bfeb67fc53b', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000000', 3, 44, 3, 1000000265, '\xe10000000031ff21980c874362fa52584a5fe321d25df77e2602874c9b9e1e9f579f14816fe5ea88ea7de7bffe4a743caee32c7bbf', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000001', 3, 33, 3, 1000000266, '\xe10000000083e8422182c80de8bf1aef91ee2b19b324c74ca3c1c4cd8c6e508baa18f16fc6b837a273366b601f3e98045524d2d7df', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000000', 4, 44, 4, 1000600054, '\xe10000000015a3b00da75af7b9b5333c485c07958360f35115913882265569dc20bc2cc99842888e8abd8bf23921388fb34f5dd87d', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000001', 4, 33, 4, 1000600061, '\xe10000000047837862044cc8b639545e29b1cdf299bbe9b88be5255cd5d1afc4881d276d4760bbc0de019e5be9f4fa81b0b6a2d1cc', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000000', 5, 44, 5, 1000600133, '\xe1000000007b8c4b785ccc1abf9f4ca1bdd90057a44af38af086dd619eb150c8a182e630c2c6387f6014a95e6d662054d8778ff3a9', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000001', 5, 33, 5, 1000600134, '\xe1000000001fabd9b04c7eba17daca8f3711fcc2134d9ad83ee2dac7db808563e5c281a8597464eb6174d28f6fd69d7835d74de390', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000000', 6, 44, 6, 1000600148, '\xe10000000019dd00e6c2b28ee1f60e3b15aa72766ef1cc00c8220fd2f5127e2adb2ef17ee9b1a1a2e8c15529c855f15c1a7ccb002a', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x0000000000000001', 6, 33, 6, 1000600148, '\xe1000000002b09285d5a73c777e63de35521be4a8b7e3f7091baa0202ec527a99327aed98df62031233e16d6edfdec3ead6356810d', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x00000000000003fc', 1, 52, 1, 1000600169, '\xe100000000506d1300d3842ddc18d0380dcf05e54f36b3b629d1f94f2ff309cf95ba117047b3e6fff47418250d86f3631e7097ebbc', false);
INSERT INTO public.akt_events VALUES ('compat.Account', '\x00000000000003fe', 1, 3, 1, 1000600190, '\xe10000000057e2bca53dad662e1b7fe3b9661baf0649bed43584d99ce9732a38fb06746cdcd4ddadeb541707d5a06f435700fb444f', false);


--
-- Data for Name: akt_keys; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_keys VALUES ('akt.encryption', '\x', 1, '\x01000000002c157680fe7221fa8acf197baf34388ef41c6d10818e6844217bea0af44337bb32266cfd62d8e248560ef54d8b2dd428ef5bedaefea4b557a88da9c223b634b5651993d3');
INSERT INTO public.akt_keys VALUES ('compat.Account', '\x0000000000000000', 1, '\x01000000002c157680fe7221fa629f24acce92fb04e0516393c80fad6a79fa008fc7fa8504674b5b2e5964453b881bd22ca97f4f6fa980e9cd7d115597b13a11d3a8dd2e8513a56fd7');
INSERT INTO public.akt_keys VALUES ('compat.Account', '\x0000000000000001', 1, '\x01000000002c157680fe7221fad63bddeeb06a33d496ebf49daa9bc6ba55e98d9303e13fb5257077f61e858f05b0449a27b28c70cef6b52d3939913efbf54ab8472640e9a816206fcd');
INSERT INTO public.akt_keys VALUES ('compat.Journal', '\x0000000000000000', 1, '\x01000000002c157680fe7221fa8888272121ee41fddf81599baab9ae9502273a0fca3db34af61d566ac52faedaeee4002446496f7e60add0e41564efefc1dc426be4e2173071f384de');
INSERT INTO public.akt_keys VALUES ('compat.Inbox', '\x0000000000000001', 1, '\x01000000002c157680fe7221fad0d14eed6e3c515bf170072a642dbe94b454fed44ceefca03796c2a812318d97f4edca171adebf385370faa60774bfdd284ffd2dc1a37e94b25e449b');
INSERT INTO public.akt_keys VALUES ('compat.Journal', '\x0000000000000001', 1, '\x01000000002c157680fe7221fae461028e8adfc52a47f4fbec44dd6db0bc19afb100c7ac2b5f7959eff7c2fd59653b20017532774bdedfc8e2ad7b422c63f32ce86e7aebd7c1f88ff5');
INSERT INTO public.akt_keys VALUES ('compat.Inbox', '\x0000000000000000', 1, '\x01000000002c157680fe7221faf8ace9187d0743047c9930c122404779456aaf657f0b61448984016218f9563bceefa1430e8880f0dcc5b086110ea8843218c3f316bf16647f4ed6e5');
INSERT INTO public.akt_keys VALUES ('compat.Sequence', '\x0000000000000000', 1, '\x01000000002c157680fe7221fa8ec5a56fddf69d059152a4de40cd14b9c5aea5c587372afb3230de654c9403d07cbb106d2cc328bc0f6563563703806684288f7a103dddbe2be178f8');
INSERT INTO public.akt_keys VALUES ('compat.Sequence', '\x0000000000000001', 1, '\x01000000002c157680fe7221fab121ac68ef7056309231b4bba4c82adc48df4e47524abf53fa6e1636f7930a0e4756ac431f2d369e6976a2021c59909232cc997e833869e7bfc7f469');
INSERT INTO public.akt_keys VALUES ('compat.Transfer', '\x00000000000000023130', 1, '\x01000000002c157680fe7221fa95844d769ce07817c74c8a83d9146fe806bf75ad205c37e3bce590e18c87df8c25379e525a5f7c405611b5a8ce30bbd1af90272742c0146f8e0d16ed');
INSERT INTO public.akt_keys VALUES ('compat.Account', '\x00000000000003fc', 1, '\x01000000002c157680fe7221fa57c856118f34e0a17c9820fd020dfde0ec28240d70530098dff46c0e306e1a03bd1c15f7391380c9fccb34ea126dc4aef73df9657dff115436c503e5');
INSERT INTO public.akt_keys VALUES ('compat.Sequence', '\x00000000000003fc', 1, '\x01000000002c157680fe7221fa6d01d2646a5cc0e4f8ff3cc7be5f6efd00b827ba087655aed0743b05a1316aee32a18b541dabf521b6d2dad02ff2aa3a4f71db8eb77c1a0b76916d5c');
INSERT INTO public.akt_keys VALUES ('compat.Transfer', '\x00000000000000023131', 1, '\x01000000002c157680fe7221fac3cbf36136571fdddc69da4df98b90a5c2b8b2ada4d49df84568d3dd16b674cf098c8a5564d73c23a9e6851bdc23be5e52e2ab2f1b833025593e4f0c');
INSERT INTO public.akt_keys VALUES ('compat.Account', '\x00000000000003fe', 1, '\x01000000002c157680fe7221fa7180ba215c6fb644a2985df5c9bfcda83097c8e2d827d2483358c224130fe605b52fdc06387d0a1acabb6bb992e04d0adf061af8bd9a0f4e2a44f3f6');


--
-- Data for Name: akt_keys_meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_keys_meta VALUES (1);


--
-- Data for Name: akt_meta; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_meta VALUES (2, 3753584540739597065);


--
-- Data for Name: akt_offsets; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_offsets VALUES ('compat.Account', 0, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 1, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 2, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 3, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 4, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 5, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 6, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 7, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 8, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 9, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 10, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 11, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 12, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 13, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 14, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 15, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 16, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 17, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 18, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 19, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 20, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 21, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 22, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 23, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 24, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 25, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 26, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 27, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 28, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 29, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 30, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 31, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 32, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 34, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 35, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 36, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 37, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 38, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 39, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 40, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 41, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 42, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 43, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 45, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 44, 'totals', 3);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 33, 'totals', 3);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 46, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 47, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 48, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 49, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 50, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 51, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 52, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 53, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 54, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 55, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 56, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 57, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 58, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 59, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 60, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 61, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 62, 'totals', 0);
INSERT INTO public.akt_offsets VALUES ('compat.Account', 63, 'totals', 0);


--
-- Data for Name: akt_projections; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_projections VALUES ('totals', 'compat.Account', 258639576973567, '\x01080700000003000208000000000900000000090000000009000000000a');


--
-- Data for Name: akt_records; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_records VALUES ('akt.encryption', '\x', '\x616b742e656e6372797074696f6e', 0, 5000, '\xe100000000531fb7e0b26ec8913c2b82668314824d8bf5e3776a059639806484c2');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000000', '\x6baaa14e24726f756e642d31', NULL, NULL, '\xe100000000aa69fc81e0f595ada3e85ecacf55d78bf5db214b1c39e5ab1e26f28873378073759880dccd8385b965ff42c015');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000001', '\x6baaa14e24726f756e642d31', NULL, NULL, '\xe100000000c2783819d7dfbdab0605ebb1ae9d80485c2d2c076255e2c3ea36f7ab3e574573f2a56c6e29f42dab1c4ac911a3');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x6b17f91bab726f756e642d31', NULL, NULL, '\xe100000000bfe51cf98bec72c0baed8958ab9af2ad65fbc384e66cb65d8ed8c274d638b86a8c84aadd21903527549bfb4025');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x72726f756e642d31', 1003600146, 1003600146, '\xe100000000bfe51cf98bec72c0baed8959e2545d0ab63dd0db727bc82baaa5086e5355d57368e30bae06a96adcb5ad3cbc3daedafeddf10d1a8e40e2c3ecf457ffb3028bdda0bc2ef1bf7e');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x727469636b', 1003600146, 1003600146, '\xe100000000bfe51cf98bec72c0baed895a6942dac8ae792ae0a4ee00b96b83fba9d1dfdbd915e9e1fd82c8ae635a0c445a7445b218c1586eca8bdf6fbf44dc4cb820');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x6b17f91bab726f756e642d31', NULL, NULL, '\xe1000000000c49553a01da814a974fbe61d1a089fc6ac570c10f967f9ce780e14992f2c2d29736222824f8cb4ce6f23fec89');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x72726f756e642d31', 1003600156, 1003600156, '\xe1000000000c49553a01da814a974fbe6243fc4b57b9a544ed1c949d596cad60d0b8a82d921ac32016c9eb43b54d30d2c9c88d3d752adc7eb488545b70778e92713c417e8b42976d3feca5');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x727469636b', 1003600156, 1003600156, '\xe1000000000c49553a01da814a974fbe63ca0d1d19c7010e7ef0990d7505d07d5882a20ec424136c217fba16c31c503468b487d11c33acdad874dbaa3bcbea03195f');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000000', '\x6b482a595f726f756e642d31', NULL, NULL, '\xe10000000091ef180c7d76ded683a21f137eaeecbb6d302e426ad3e4c8df09f387d84f834a714a3e71939b3b8d10e17a6311');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000001', '\x6b482a595f726f756e642d31', NULL, NULL, '\xe1000000007d21380503ae419911d33b6f100487ddd5f24bffec472d0138e52ae374068d32c56dadfed0854b520226d1218c');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000000', '\x6baaa14e24726f756e642d32', NULL, NULL, '\xe10000000042bbac50390aca523c9fa9ff2dab6910da1f2512d343a39c1724078177c6d1686c53aa9a1b144fb22f503dc4b522');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000001', '\x6baaa14e24726f756e642d32', NULL, NULL, '\xe100000000d3e8b7661c37b66725321e5e75eb979ab97fee3c5cb5fda4c53e221aa777fdab478f778b75561d822a1da802f750');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x6b17f91bab726f756e642d32', NULL, NULL, '\xe10000000001c444706db693d356956697325877bc2fe5ba476508d5a8576cfa67a45fa7c5ff552c5f7e1e9e50184a52874ef2');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x72726f756e642d32', 1003600247, 1003600247, '\xe10000000001c444706db693d3569566986b2a17f986e58ddde76365d14f14432cc35316921462463fa686f1f9b95b3ef674f5f943d48844014b012d412d91d7fb712c62854e11339d183c');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x6b17f91bab726f756e642d32', NULL, NULL, '\xe1000000005b99ded5d69ac9e2c7f32014dc32162019667adec91843e807e5e9ed2ba824bca37dccca15556cdd7b7b046f70a4');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x72726f756e642d32', 1003600250, 1003600250, '\xe1000000005b99ded5d69ac9e2c7f320154acf7eec7295095b9165522da90e3b8ab37d9af00bb87af68f69b0f1c240fa726f353cef5f7a78c2a8499285dc069cbfd17495c0ee6d13ad8ea2');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000000', '\x6b482a595f726f756e642d32', NULL, NULL, '\xe1000000003b93cf3978a91554d085701a13fd057db4217aeeb9f71a84ac2b6da77aaeea01f61f512720aa5c6be0e947fa8fa9');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000001', '\x6b482a595f726f756e642d32', NULL, NULL, '\xe1000000005cff418a8cbbf65b78f861934441296aed38d51165a177f69f0465ad3b97fcd1e12fb36d582643228dedee054188');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000000', '\x6baaa14e24726f756e642d33', NULL, NULL, '\xe10000000031ff21980c874362fa52584bfec2d24f23a2ec298f26a418ab4db989195dc47c6d5aa7821c455dff84c5c934b791');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000001', '\x6baaa14e24726f756e642d33', NULL, NULL, '\xe10000000083e8422182c80de8bf1aef923856cb35240974b07344f13dea9e62675ae1d75373cd41ce5bc3958925d77eb1b6f7');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x6b17f91bab726f756e642d33', NULL, NULL, '\xe1000000003d7558cf7d2b48ef6d7bd795ba564ea253a12656f9c30c4b84b6df99cc5ff766cacfe596e8e950c0e1e7282647d7');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x72726f756e642d33', 1003600267, 1003600267, '\xe1000000003d7558cf7d2b48ef6d7bd796023ced1ba5ab2f70bc257d083b3b33b913aa87efd7b0e7f28ac48cdb62832ae963fb3d7a1e2921d45ed6af67f9b7d3a01137591529bd180f0bad');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x6b17f91bab726f756e642d33', NULL, NULL, '\xe100000000429812fc60012d151d08933d73f7d87741c2185315aacb1065c83662c3876709a77fb6bfbf4e4710824f415526bc');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x72726f756e642d33', 1003600268, 1003600268, '\xe100000000429812fc60012d151d08933e604a1dec573e5ba25d296997a7ca72fd3dba2c3c31f0a00e5377b85c71114ad3a7c584d40013398e24ffffdc939b7662bf456d2768d72a4047bf');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000000', '\x6b482a595f726f756e642d33', NULL, NULL, '\xe10000000015625004cdd684d6692a28df27dc24a379403c5a62210358413ba8a5b84dcc655dfe3d8cc4b30bfa9978592d40da');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000001', '\x6b482a595f726f756e642d33', NULL, NULL, '\xe10000000017e2c6d78f6a9740178a65017dd04f27365dde0cfc6665e858c20cb133f920c43ff1d300a70a414c639f1138bfcd');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000000', '\x6baaa14e24726f756e642d34', NULL, NULL, '\xe10000000015a3b00da75af7b9b5333c49b42c0e87b91503fa078531d8b884ccacbe2ae8091512d6432eced12fc4e914925cf2');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000001', '\x6baaa14e24726f756e642d34', NULL, NULL, '\xe10000000047837862044cc8b639545e2a0fc4fa8e6fcec92e15ef9c6ab024a368dd0ccfefc50121064114e543a4c47503996f');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x6b17f91bab726f756e642d34', NULL, NULL, '\xe100000000d57c693ad828a6df41ed7de95b91dafc501a1893e8576fdaebe582f0d8b4e49868532cf27fcc367b168ccb3ddaf5');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x72726f756e642d34', 1004200075, 1004200075, '\xe100000000d57c693ad828a6df41ed7deac8e47c96fc6aa0e8651f6b9391e555a5a4649e44ba40b45bb1c07f713494ca40a74ff51fc00179f03c07cdec1950c09a2ccf66ff4194e7c7b24e');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000001', '\x73a0cac3fd20b92f5e000000000000000200000000000000020000000000000000', 0, 1000605075, '\xe100000000d57c693ad828a6df41ed7dec04425e880409bdb2d4e4c04d5965f57adb29f5adb782998312e5b57dfe5c79282c952e0e8d383766e1a9de0da60522fcb2eac3845f3df940365580');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000001', '\x73a0cac3fd20b92f5e000000000000000200000000000000040000000000000000', 0, 1000605075, '\xe100000000d57c693ad828a6df41ed7dee59588aa12c458f28570861374eba83fe98f26791efd276c2d202cf4f2524f233d0717e16dc4e01b58085859b158b950201c6403c3cebaad26461c0');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x6b17f91bab726f756e642d34', NULL, NULL, '\xe1000000002eaaa0465ee8d1a95c431a0aa5805cd302bff681eb489a4dcc27a04d8643a32fc9743b6c550c4fcb6b20b2007031');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x72726f756e642d34', 1004200083, 1004200083, '\xe1000000002eaaa0465ee8d1a95c431a0b27f4bda4d817cbfa1deba10ce0de696ea7595d3c69a30fafa59f6d6d83b5a4f3ad300f9adf3fc710344d6095695405e751a772ad60c94b4c95fc');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000000', '\x73a0cac3fd20b92f5e000000000000000200000000000000020000000000000001', 0, 1000605083, '\xe1000000002eaaa0465ee8d1a95c431a0dea4904d829d46f5bf8e6c1cfdc1955691febb619555e9cbd309341d40cefef336b4af0b0b23ca2cfb4a8215247707b3fd42488735953e189aeecb5');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000000', '\x73a0cac3fd20b92f5e000000000000000200000000000000040000000000000001', 0, 1000605083, '\xe1000000002eaaa0465ee8d1a95c431a0f807e678b15171f451205fe1571e44d7212e7b6ce66aa13494b6033033cad98d7624d844bc388fb4eb02e670a184bf223aaa3cf9d41d553cef76bbb');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000000', '\x6b482a595f726f756e642d34', NULL, NULL, '\xe1000000001fde5a44991718545537ba3399345d667e6efd014bcdeb372e19829256b3c917f6f0d2a37042b7dd7ec3034dab25');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000001', '\x6b482a595f726f756e642d34', NULL, NULL, '\xe1000000001fde5a44991718545537ba35e037c366b0dbe5f21fce52fd902a35760ea55ad6a320fe34a69889a803726c051f0b');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000000', '\x6baaa14e24726f756e642d35', NULL, NULL, '\xe1000000007b8c4b785ccc1abf9f4ca1be307debc9208e7315dbaced807a53d8c641db5b71feacf760d0974d4f639d85dafd4c');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000001', '\x6baaa14e24726f756e642d35', NULL, NULL, '\xe1000000001fabd9b04c7eba17daca8f38d64aaf293bf45b22f3ffad855f94f3daa1fb19bc0d122a75a32ed66d18bcf43b8d91');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x6b17f91bab726f756e642d35', NULL, NULL, '\xe1000000009bb5ee52d79a02ad532ba7295638638aee1c0dd2f11a3d12049e39c842d2bc079f1141ba2b86457f1d2538e361dd');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x72726f756e642d35', 1004200136, 1004200136, '\xe1000000009bb5ee52d79a02ad532ba72a71116ef02bdc5385fac722f2cb672677d23f7ac09bd744a7c1ee26f8512a7b9fd214d56a5e47e080df3136239d42825c3d2ad707269b1d2b9624');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000001', '\x73a0cac3fd20b92f5e000000000000000200000000000000080000000000000000', 0, 1000605136, '\xe1000000009bb5ee52d79a02ad532ba72cec6b1f249a578a67670140c985ce40929489db911d85265b5ff0d6c6b78639b7ad1b8d3a45422b973ee2624114bcadd0e9cdda74b1bebaceb0db53');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000001', '\x73a0cac3fd20b92f5e0000000000000002000000000000000a0000000000000000', 0, 1000605136, '\xe1000000009bb5ee52d79a02ad532ba72e122bf1458d2dfb07ddf1722f8d172dd2a9ede4c172caa037d049260bff9c820e02f2e56cf44dd8a0ed7646580a62e26d9c9fa4ba91ccf377564684');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x6b17f91bab726f756e642d35', NULL, NULL, '\xe100000000338e8b4dc9244779cb2bff32e068504be5160ba35dbf64491eea94b86502c13618302c55778a53d1200a0abe45e5');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x72726f756e642d35', 1004200137, 1004200137, '\xe100000000338e8b4dc9244779cb2bff33f421c25e4ef341a5fa223cc9ed150a04f99e28cc372f7b8890023269b3e65fec5c02fefaa13439855fa8e34cbfa5ac5676b20472bce97b11b8c3');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000000', '\x73a0cac3fd20b92f5e000000000000000200000000000000080000000000000001', 0, 1000605137, '\xe100000000338e8b4dc9244779cb2bff3550f4b8e2a79cb9eccd0db82282a857094d9a41b4fe2b0987addf1d7ac06128ed74657251a9d4ee1265d2fa40b73f2213e10c5c999c6797a5af7561');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000000', '\x73a0cac3fd20b92f5e0000000000000002000000000000000a0000000000000001', 0, 1000605137, '\xe100000000338e8b4dc9244779cb2bff3766dd7b989512428fc204c5f27ceffda851e1ed71f794afd120bf7246ed03c3d31d13c7c01a8bc2f7201e61e1ea967c5d9e7b133478299f30707e12');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000000', '\x6b482a595f726f756e642d35', NULL, NULL, '\xe10000000000ef3669f8f6e1b5d2b0fd6af7c77b5252f30a396307bb6be12c7b33ba2c8da60a55cd6fc6328fb9f06c23205046');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000001', '\x6b482a595f726f756e642d35', NULL, NULL, '\xe100000000b7b63261c1999e90b873d326e63c88874e2135a5fe0469125b5f56caf20b65d0a7c18c3a6642b007aeef570b844a');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000000', '\x6baaa14e24726f756e642d36', NULL, NULL, '\xe10000000019dd00e6c2b28ee1f60e3b1692299c6a45e0fa679ae43cbfecc65c17b0c44494e98f400816e05a67eb6e6fdd78c6');
INSERT INTO public.akt_records VALUES ('compat.Account', '\x0000000000000001', '\x6baaa14e24726f756e642d36', NULL, NULL, '\xe1000000002b09285d5a73c777e63de356c5b5562e43204d4493049b2e6936f7a0353b3f4f0eb2c1b2e6122af0ad9fb7219c4a');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x6b17f91bab726f756e642d36', NULL, NULL, '\xe1000000008d0461e8d55b724c46d4c9be7494e87788224227436a4aa4c1ece53267a28175df61ae0a611ab4d34c73e3ee89c1');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000000', '\x72726f756e642d36', 1004200151, 1004200151, '\xe1000000008d0461e8d55b724c46d4c9bf51b3ad4ae554819c016e78f41f0795cb7d0166560aa68c19707ae114441350c34870d595f1b2c7ae759f424bb49be8aa11ed62488ed052749e23');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000001', '\x73a0cac3fd20b92f5e0000000000000002000000000000000c0000000000000000', 0, 1000605152, '\xe1000000008d0461e8d55b724c46d4c9c1694a5f5e890b0dcfd7a1ce634b87a8799266e2cd7a8715f150524d1717000ccf37116a789bdd52725dd249317038126925b106afd7608cebe7d214');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000001', '\x73a0cac3fd20b92f5e0000000000000002000000000000000e0000000000000000', 0, 1000605152, '\xe1000000008d0461e8d55b724c46d4c9c3fc30e86c72fa75affcffa405fd4a59bf7fb27e92909cfc9e422d59278e6d82309aa9c63c8fd2fed8fdb60fff03876a0b31724cf402d4b80f507f05');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x6b17f91bab726f756e642d36', NULL, NULL, '\xe10000000055082a4e9eca50645357ab9ab8185efa8c955b3be910243dcd51582aef7d26f54d3db878ac3f4c8182631b75b3bd');
INSERT INTO public.akt_records VALUES ('compat.Journal', '\x0000000000000001', '\x72726f756e642d36', 1004200152, 1004200152, '\xe10000000055082a4e9eca50645357ab9bc5cc7746b4a43383ca5154065a31566fd018724424a837176a662d2daf86fa36e9ab030587b882eb81ef5b942cb81eb2acd407aa56f423d36502');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000000', '\x73a0cac3fd20b92f5e0000000000000002000000000000000e0000000000000001', 0, 1000605152, '\xe10000000055082a4e9eca50645357ab9dcccc10201cd861a110a7c2608db4abe5a5a49d3d98b74bd8576e73fa3c041064d3d68b8984eaff206a79288eab4db790ce194bc80c6a0a4af8db82');
INSERT INTO public.akt_records VALUES ('compat.Inbox', '\x0000000000000000', '\x73a0cac3fd20b92f5e000000000000000200000000000000100000000000000001', 0, 1000605152, '\xe10000000055082a4e9eca50645357ab9fcf8f61891edaa34cd2c8bbc9c62a45f78d62afa3d4fc6c3b541bc9ab25b4ef1d4afff3bb057b13c47ab193a7a0d881d6a0edfee6dbcb8df28911d1');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000000', '\x6b482a595f726f756e642d36', NULL, NULL, '\xe1000000004e2f8dad073869261d93d0c59cf8f65a069567f318bd86c3e1921ce940508af376d8c4a08db9a811e925454c54cc');
INSERT INTO public.akt_records VALUES ('compat.Sequence', '\x0000000000000001', '\x6b482a595f726f756e642d36', NULL, NULL, '\xe100000000c28ceddc078e5fe4601e1a9fe557271b610a4316df77fa28234820853beaa7140a44679bb4f4a76954614f40a05f');
INSERT INTO public.akt_records VALUES ('compat.Transfer', '\x00000000000000023131', '\x7277616b65', 1001200178, 1001200178, '\xe1000000005157706ca5b7446f9c345c16874c39705e53f377e26915701a239c31107563e40265950e3dd045c368299f0ad1905717a6ff98e310993a6b');
INSERT INTO public.akt_records VALUES ('compat.Transfer', '\x00000000000000023131', '\x73a6c8ffe8ad19300f0000000000000001000000000000000200000000000003fe', 0, 1000605190, '\xe10000000057e2bca53dad662e1b7fe3ba79e43a7fc581600a8e9618042bbc3ee741bbe3a20f90aeeb2d0ecae39110d6aff67af500c01ec36cb16f3587658300efe36449b735cf74acfe8c0bf475aa8ae8c57688cbe84d0785ed35021ae127cb4ca6b46c9a785dbea3a48acbe8e7031e55b85cfe4f4551b483c81ca7');
INSERT INTO public.akt_records VALUES ('compat.Transfer', '\x00000000000000023130', '\x7277616b65', 1000602193, 1000602193, '\xe100000000a3a3dad25f9ca2c8d69a443f30062aecd43e637d36f5e7dedbec8004d618463a5182b2a4d733c61113198c4ef59104a1b728089b84fb449d');


--
-- Data for Name: akt_slices; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.akt_slices VALUES ('compat.Account', 44, 6);
INSERT INTO public.akt_slices VALUES ('compat.Account', 33, 6);
INSERT INTO public.akt_slices VALUES ('compat.Account', 52, 1);
INSERT INTO public.akt_slices VALUES ('compat.Account', 3, 1);


--
-- Data for Name: totals; Type: TABLE DATA; Schema: public; Owner: -
--

INSERT INTO public.totals VALUES (0, 6, 3);
INSERT INTO public.totals VALUES (1, 6, 3);


--
-- Name: akt_entities akt_entities_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_entities
    ADD CONSTRAINT akt_entities_pkey PRIMARY KEY (kind, key);


--
-- Name: akt_events akt_events_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_events
    ADD CONSTRAINT akt_events_pkey PRIMARY KEY (kind, key, number);


--
-- Name: akt_events akt_events_slice_kind_position_key; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_events
    ADD CONSTRAINT akt_events_slice_kind_position_key UNIQUE (slice, kind, "position");


--
-- Name: akt_keys akt_keys_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_keys
    ADD CONSTRAINT akt_keys_pkey PRIMARY KEY (kind, key);


--
-- Name: akt_offsets akt_offsets_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_offsets
    ADD CONSTRAINT akt_offsets_pkey PRIMARY KEY (kind, slice, projection);


--
-- Name: akt_projections akt_projections_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_projections
    ADD CONSTRAINT akt_projections_pkey PRIMARY KEY (name);


--
-- Name: akt_records akt_records_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_records
    ADD CONSTRAINT akt_records_pkey PRIMARY KEY (kind, key, name);


--
-- Name: akt_slices akt_slices_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.akt_slices
    ADD CONSTRAINT akt_slices_pkey PRIMARY KEY (kind, slice);


--
-- Name: totals totals_pkey; Type: CONSTRAINT; Schema: public; Owner: -
--

ALTER TABLE ONLY public.totals
    ADD CONSTRAINT totals_pkey PRIMARY KEY (id);


--
-- Name: akt_events_expired; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX akt_events_expired ON public.akt_events USING btree (slice, kind, "position") WHERE is_expired;


--
-- Name: akt_records_due; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX akt_records_due ON public.akt_records USING btree (kind, key, name) WHERE (due IS NOT NULL);


--
-- Name: akt_records_wake; Type: INDEX; Schema: public; Owner: -
--

CREATE INDEX akt_records_wake ON public.akt_records USING btree (kind, wake) WHERE (wake IS NOT NULL);


--
-- PostgreSQL database dump complete
--


