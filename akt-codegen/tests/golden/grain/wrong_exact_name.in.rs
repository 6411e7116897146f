#[grain(key = u64, name = "Account", exact_name = "Account<Smtp>")]
struct Account<M>(M);

#[grain(key = u64, exact_name = "")]
struct Shelf<T>(T);
